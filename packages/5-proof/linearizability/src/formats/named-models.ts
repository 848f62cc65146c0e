import type { Model } from '../model/model.js';
import { appendList } from '../models/append-list.js';
import { counter } from '../models/counter.js';
import { keyValue } from '../models/key-value.js';
import { mutex } from '../models/mutex.js';
import { queue } from '../models/queue.js';
import { compareAndSetRegister, register } from '../models/register.js';
import { set } from '../models/set.js';
import type { JsonValue } from './json-lines.js';

/** A model that files and command lines can name, with the format of its inputs and outputs. */
export interface NamedModel {
  readonly model: Model<unknown, unknown, unknown>;
  /** The other fields and the possible outputs for each `type` of input. */
  readonly operations: Readonly<Record<string, OperationShape>>;
}

/** The fields of an input in addition to `type`, and its output. */
export interface OperationShape {
  readonly fields: Readonly<Record<string, JsonShape>>;
  readonly output: JsonShape;
}

/** Kinds of JSON values: `value` is anything but null, `maybe` is anything. */
export type JsonShape =
  | 'null'
  | 'boolean'
  | 'boolean-or-null'
  | 'number'
  | 'string'
  | 'string-or-number'
  | 'array'
  | 'value'
  | 'maybe';

const READ: OperationShape = { fields: {}, output: 'maybe' };
const WRITE: OperationShape = { fields: { value: 'value' }, output: 'null' };

/** All built-in models by name. */
export const NAMED_MODELS: Readonly<Record<string, NamedModel>> = {
  register: { model: register<{}>(), operations: { read: READ, write: WRITE } },
  'compare-and-set-register': {
    model: compareAndSetRegister<{}>(),
    operations: { read: READ, write: WRITE, cas: { fields: { from: 'maybe', to: 'value' }, output: 'boolean' } },
  },
  'key-value': {
    model: keyValue<{}>(),
    operations: {
      get: { fields: { key: 'string' }, output: 'maybe' },
      put: { fields: { key: 'string', value: 'value' }, output: 'null' },
      append: { fields: { key: 'string', value: 'string' }, output: 'null' },
      delete: { fields: { key: 'string' }, output: 'boolean-or-null' },
      cas: { fields: { key: 'string', from: 'maybe', to: 'value' }, output: 'boolean' },
    },
  },
  'append-list': {
    model: appendList<{}>(),
    operations: { append: WRITE, read: { fields: {}, output: 'array' } },
  },
  queue: { model: queue<{}>(), operations: { enqueue: WRITE, dequeue: READ } },
  counter: {
    model: counter(),
    operations: {
      read: { fields: {}, output: 'number' },
      add: { fields: { amount: 'number' }, output: 'null' },
      'add-and-get': { fields: { amount: 'number' }, output: 'number' },
    },
  },
  set: {
    model: set(),
    operations: {
      read: { fields: {}, output: 'array' },
      add: { fields: { value: 'string-or-number' }, output: 'boolean-or-null' },
      remove: { fields: { value: 'string-or-number' }, output: 'boolean-or-null' },
      contains: { fields: { value: 'string-or-number' }, output: 'boolean' },
    },
  },
  mutex: {
    model: mutex(),
    operations: {
      acquire: { fields: { owner: 'string-or-number' }, output: 'boolean-or-null' },
      release: { fields: { owner: 'string-or-number' }, output: 'boolean-or-null' },
    },
  },
};

/** The first error in an input or its output; undefined if both are valid. */
export function misfit(
  { operations }: NamedModel,
  input: JsonValue,
  output: JsonValue | undefined,
): string | undefined {
  if (typeof input !== 'object' || input === null || Array.isArray(input)) return 'the input must be an object';
  const fields = new Map<string, JsonValue>(Object.entries(input));
  const type = fields.get('type');
  const shape = typeof type === 'string' && Object.hasOwn(operations, type) ? operations[type] : undefined;
  if (shape === undefined) return `the "type" of the input must be one of ${Object.keys(operations).join(', ')}`;
  for (const [name, wanted] of Object.entries(shape.fields)) {
    const value = fields.get(name);
    if (value === undefined || !FITS[wanted](value)) return `the "${name}" of the input must be ${described(wanted)}`;
  }
  if (output !== undefined && !FITS[shape.output](output)) return `the output must be ${described(shape.output)}`;
  return undefined;
}

const FITS: Readonly<Record<JsonShape, (value: JsonValue) => boolean>> = {
  null: (value) => value === null,
  boolean: (value) => typeof value === 'boolean',
  'boolean-or-null': (value) => value === null || typeof value === 'boolean',
  number: (value) => typeof value === 'number',
  string: (value) => typeof value === 'string',
  'string-or-number': (value) => typeof value === 'string' || typeof value === 'number',
  array: (value) => Array.isArray(value),
  value: (value) => value !== null,
  maybe: () => true,
};

function described(shape: JsonShape): string {
  if (shape === 'value') return 'a value';
  if (shape === 'maybe') return 'there';
  return shape === 'null' ? 'null' : `a ${shape.replaceAll('-', ' ')}`;
}
