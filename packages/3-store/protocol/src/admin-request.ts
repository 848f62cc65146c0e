import { malformedFrame, unknownOperation } from '@flotilla/errors/internal';
import type { Operation } from './admin-row.js';
import { AdminOperations } from './admin-operations.js';
import { ToolOperations } from './tool-operations.js';

type AllOperations = AdminOperations & ToolOperations;

const CLIENT_OPERATIONS = new AdminOperations();
const OPERATIONS: AllOperations = /* @__PURE__ */ Object.assign(
  /* @__PURE__ */ new ToolOperations(),
  CLIENT_OPERATIONS,
);

export type OperationName = keyof AllOperations;
export type ClientOperationName = keyof AdminOperations;

/** The types in an operation's row. */
export type TypesOf<Name extends OperationName> =
  AllOperations[Name] extends Operation<infer Args, infer Result, infer Options>
    ? { args: Args; result: Result; options: Options }
    : never;

/** The arguments and options of an operation, as they stand in its request. */
export type FieldsOf<Name extends OperationName> = Readonly<TypesOf<Name>['args'] & TypesOf<Name>['options']>;

/** An admin request. Any node accepts it, and forwards changes to the responsible leader. */
export type AdminRequest = { [Name in OperationName]: { readonly op: Name } & FieldsOf<Name> }[OperationName];

/** A row without its types, for code that treats all operations alike. */
export type AnyOperation = Operation<Record<string, unknown>, object, Record<string, unknown>>;

export function operationOf(name: OperationName): AnyOperation {
  return OPERATIONS[name] as AnyOperation;
}

export function clientOperationOf(name: ClientOperationName): AnyOperation {
  return CLIENT_OPERATIONS[name] as AnyOperation;
}

/**
 * Takes the fields of a request's operation from an object, and checks each. Other fields are dropped.
 *
 * @throws {FlotillaError} MalformedFrame or InvalidArgument
 */
export function readAdminRequest(value: unknown): AdminRequest {
  if (typeof value !== 'object' || value === null) throw malformedFrame('the request must be an object');
  const given = value as Readonly<Record<string, unknown>>;
  const { op } = given;
  if (typeof op !== 'string' || !Object.hasOwn(OPERATIONS, op)) {
    // Clients recognise a server that is too old by these words.
    throw unknownOperation(op);
  }
  return adminRequestOf(op as OperationName, operationOf(op as OperationName), given);
}

/** Like `readAdminRequest`, for a known operation. @throws {FlotillaError} InvalidArgument */
export function adminRequestOf(
  op: OperationName,
  { args, options }: AnyOperation,
  given: Readonly<Record<string, unknown>>,
): AdminRequest {
  const request: Record<string, unknown> = { op };
  for (const [name, field] of Object.entries({ ...args, ...options })) {
    const read = field.read(given[name], name);
    if (read !== undefined) request[name] = read;
  }
  return request as AdminRequest;
}
