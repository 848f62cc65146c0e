import type { StandardSchema } from '@flotilla/client';
import { describeIssues, verdictNow } from '@flotilla/client/internal/machine';
import { invalidArgument, shown } from '@flotilla/errors/internal';
import type { Call } from '@flotilla/protocol/internal';
import { asUser, decodeValue } from '@flotilla/machine-format/internal';
import type { AnyMachine } from '../machine-types.js';

/**
 * The arguments of a call, as its function gets them: those that the schema gives, if there is one.
 *
 * @throws {FlotillaError} InvalidArgument, MalformedFrame
 */
export function argumentsOf({ name, args }: Call, schemas: AnyMachine['schemas']): readonly unknown[] {
  const given = decodeValue(args);
  const schema = schemas !== undefined && Object.hasOwn(schemas, name) ? schemas[name] : undefined;
  const checked = schema === undefined ? given : acceptedBy(schema, name, given);
  if (!Array.isArray(checked)) throw invalidArgument('arguments', 'the arguments must be an array');
  return checked;
}

function acceptedBy(schema: StandardSchema<unknown, unknown>, name: string, given: unknown): unknown {
  const verdict = asUser(() => verdictNow(schema, given));
  if (verdict === undefined) throw invalidArgument('schemas', `the schema of ${shown(name)} must be synchronous`);
  if (!verdict.issues) return verdict.value;
  const { first, text } = describeIssues(verdict.issues);
  throw invalidArgument(`arguments${first?.path ?? ''}`, first?.reason ?? 'refused by the schema', {
    message: `the arguments of ${shown(name)} do not match its schema: ${text}; nothing was changed`,
  });
}
