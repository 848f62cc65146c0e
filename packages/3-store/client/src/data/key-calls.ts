import { equals } from '@flotilla/bytes';
import { badArgument, check } from '@flotilla/errors/internal';
import {
  type Compare,
  deleteRangeOperation,
  type NumberOperation,
  type Operation,
  rangeOperation,
  type TxnOperation,
} from '@flotilla/protocol/internal';
import type { ClientCore } from '../core/client-core.js';
import type { AnswerReader } from '../request/pending-request.js';
import { readGet, readNumber, readPut, readTxn } from './answers.js';
import { type BytesLike, bytesOf, TIME_TO_LIVE } from './arguments.js';
import { destinationOf, keyDestination } from './destination.js';
import { numberOperationOf, putOperationOf, txnOperationOf } from './commands.js';
import { type KeySelector, rangeOf } from './key-selector.js';
import type { KeyValuePair } from './key-value-pair.js';
import {
  checkCall,
  DELETE_RULES,
  EXPIRE_RULES,
  GET_RULES,
  NO_OPTIONS,
  NUMBER_RULES,
  PUT_RULES,
  TXN_RULES,
} from './option-rules.js';
import { explainLargeTxn, RangeDelete } from './range-delete.js';
import type { DeleteOptions, GetOptions, NumberOptions, PutOptions, TxnSpec, WriteOptions } from './requests.js';
import type { DeleteResult, NumberLike, PutResult, TxnResult } from './results.js';

const NO_BYTES = new Uint8Array(0);

/** Reads of one key, and writes. They throw at once for a bad argument. Conditions become transactions. */
export class KeyCalls {
  readonly #core: ClientCore;

  constructor(core: ClientCore) {
    this.#core = core;
  }

  get(key: BytesLike, options: GetOptions = NO_OPTIONS): Promise<KeyValuePair | undefined> {
    checkCall(options, GET_RULES);
    const { revision = 0, keysOnly = false, withTtl = false } = options;
    const range = { key: bytesOf(key, 'key'), end: undefined };
    const operation = this.#core.prepare(rangeOperation(range, { revision, keysOnly, withTtl }), options);
    const send = (scoped: GetOptions): Promise<KeyValuePair | undefined> => {
      const { keyspace = 0, consistency = 'linearizable' } = scoped;
      const to = keyDestination(keyspace, operation.key);
      return this.#core.caller.send(
        { mode: consistency, name: 'get', command: { keyspace, operation }, to, options: scoped },
        readGet,
      );
    };
    return this.#core.run({ name: 'get', options, send, ifMissing: () => undefined });
  }

  put(key: BytesLike, value: BytesLike, options: PutOptions = NO_OPTIONS): Promise<PutResult> {
    checkCall(options, PUT_RULES);
    const operation = putOperationOf(key, value, options);
    const condition = conditionOf(operation.key, options);
    if (condition === undefined) return this.#write('put', operation, options, readPut);
    return this.#write('put', onlyIf(condition, operation), options, readTxn).then(
      ({ group, revision, succeeded, results: [result] }) => {
        const prevKv = result?.kind === 'put' ? result.prevKv : result?.kind === 'range' ? result.kvs[0] : undefined;
        return { group, revision, prevKv, succeeded };
      },
    );
  }

  async delete(selector: KeySelector, options: DeleteOptions = NO_OPTIONS): Promise<DeleteResult> {
    checkCall(options, DELETE_RULES);
    const range = rangeOf(selector);
    const operation = this.#core.prepare(deleteRangeOperation(range, options), options);
    const condition = conditionOf(range.key, options);
    if (range.end !== undefined && (condition ?? options.idempotencyKey) !== undefined)
      throw badArgument('selector', 'be one key if ifUnchanged or idempotencyKey is given', selector);
    const nothing: DeleteResult = { deleted: 0, prevKvs: [], writes: [] };
    if (condition === undefined) {
      const send = (scoped: DeleteOptions): Promise<DeleteResult> =>
        new RangeDelete(this.#core.services.parts.view, this.#core.caller, range, scoped).run();
      return this.#core.run({ name: 'delete', options, send, ifMissing: () => nothing });
    }
    const done = await this.#write('delete', onlyIf(condition, operation), options, readTxn, () => undefined);
    if (done === undefined) return { ...nothing, succeeded: condition.operand === 0 };
    const { group, revision, succeeded, results } = done;
    const { deleted, prevKvs } = results[0]?.kind === 'delete' ? results[0] : nothing;
    return { deleted, prevKvs, writes: [{ group, revision }], succeeded };
  }

  async expire(key: BytesLike, ttlMs: number, options: WriteOptions = NO_OPTIONS): Promise<boolean> {
    checkCall(options, EXPIRE_RULES);
    check('ttlMs', ttlMs, TIME_TO_LIVE);
    const operation = putOperationOf(key, NO_BYTES, { ignoreValue: true, ttlMs });
    const exists = { key: operation.key, end: undefined, target: 'version', relation: 'greater', operand: 0 } as const;
    const done = await this.#write('expire', onlyIf(exists, operation), options, readTxn, () => undefined);
    return done?.succeeded === true;
  }

  number<N extends number | bigint>(
    action: NumberOperation['action'],
    key: BytesLike,
    operand: N,
    options: NumberOptions = NO_OPTIONS,
  ): Promise<NumberLike<N>> {
    checkCall(options, NUMBER_RULES[action]);
    const operation = numberOperationOf(action, key, operand, options);
    return this.#write(action, operation, options, readNumber) as Promise<NumberLike<N>>;
  }

  txn(spec: TxnSpec, options: WriteOptions = NO_OPTIONS): Promise<TxnResult> {
    checkCall(options, TXN_RULES);
    const operation = txnOperationOf(spec, this.#core.scope.keyspace ?? options.keyspace ?? 0);
    return this.#write('txn', operation, options, readTxn).catch(explainLargeTxn);
  }

  /** Runs a write that is one command. */
  #write<K extends Operation['kind'], T>(
    name: string,
    given: Operation & { readonly kind: K },
    options: WriteOptions,
    read: AnswerReader<K, T>,
    ifMissing?: () => T,
  ): Promise<T> {
    const operation = this.#core.prepare(given, options);
    const send = (scoped: WriteOptions): Promise<T> => {
      const command = { keyspace: scoped.keyspace ?? 0, operation };
      return this.#core.caller.write(name, command, destinationOf(command), scoped, read);
    };
    return this.#core.run({ name, options, send, ifMissing });
  }
}

/** A put that asks for the previous pair gets the present one if the condition fails. */
function onlyIf(condition: Compare, operation: Operation): TxnOperation {
  const failure = operation.kind === 'put' && operation.prevKv ? [rangeOperation(condition)] : [];
  return { kind: 'txn', compares: [condition], success: [operation], failure };
}

/** `ifUnchanged: undefined` is a condition too: it is what `get` returned for a missing key. */
function conditionOf(key: Uint8Array, options: PutOptions): Compare | undefined {
  const isByRevision = options.ifMissing === true || 'ifUnchanged' in options;
  if (options.ifExists === true) {
    if (isByRevision) throw badArgument('ifExists', 'be left out if ifMissing or ifUnchanged is given', true);
    return { key, end: undefined, target: 'version', relation: 'greater', operand: 0 };
  }
  if (!isByRevision) return undefined;
  const { ifMissing, ifUnchanged: seen = 0 } = options;
  if (ifMissing === true && seen !== 0) throw badArgument('ifUnchanged', 'be left out if ifMissing is given', seen);
  if (typeof seen !== 'number' && !equals(bytesOf(seen.key, 'ifUnchanged.key'), key)) {
    throw badArgument('ifUnchanged', 'be a pair of the key that is written', seen);
  }
  const operand = typeof seen === 'number' ? seen : seen.modRevision;
  return { key, end: undefined, target: 'mod', relation: 'equal', operand };
}
