import { equals } from '@flotilla/bytes';
import { badArgument, check, invalidArgument } from '@flotilla/errors/internal';
import { type Compare, type Operation, rangeOperation, type TxnOperation } from '@flotilla/kv/protocol';
import {
  deleteRangeOperation,
  groupOfKeyspace,
  type NumberOperation,
  vshardOfCommand,
} from '@flotilla/kv/internal/protocol';
import type { ClusterView } from '../cluster-view/cluster-view.js';
import type { AnswerReader } from '../request/pending-request.js';
import { readNumber, readPut, readTxn } from './answers.js';
import { type BytesLike, bytesOf, TIME_TO_LIVE } from './arguments.js';
import { type Caller, groupWide, keyDestination } from './call.js';
import { numberOperationOf, putOperationOf, txnOperationOf } from './commands.js';
import { type KeySelector, rangeOf } from './key-selector.js';
import { checkCall, DELETE_RULES, EXPIRE_RULES, NUMBER_RULES, PUT_RULES, TXN_RULES } from './option-rules.js';
import { explainLargeTxn, RangeDelete } from './range-delete.js';
import type { DeleteOptions, NumberOptions, PutOptions, TxnSpec, WriteOptions } from './requests.js';
import type { DeleteResult, NumberLike, PutResult, TxnResult } from './results.js';

const NO_BYTES = new Uint8Array(0);

/** The calls that write. They throw at once for a bad argument. Conditions become transactions. */
export class Writes {
  readonly #view: ClusterView;
  readonly #caller: Caller;

  constructor(view: ClusterView, caller: Caller) {
    this.#view = view;
    this.#caller = caller;
  }

  put(key: BytesLike, value: BytesLike, options: PutOptions | undefined): Promise<PutResult> {
    checkCall(options, PUT_RULES);
    const put = putOperationOf(key, value, options);
    const condition = conditionOf(put.key, options);
    if (condition === undefined) return this.#sendForKey('put', put, put.key, options, readPut);
    return this.#conditional('put', condition, put, options).then(
      ({ group, revision, succeeded, results: [result] }) => {
        const prevKv = result?.kind === 'put' ? result.prevKv : result?.kind === 'range' ? result.kvs[0] : undefined;
        return { group, revision, prevKv, succeeded };
      },
    );
  }

  async delete(selector: KeySelector, options: DeleteOptions | undefined): Promise<DeleteResult> {
    checkCall(options, DELETE_RULES);
    const range = rangeOf(selector);
    const condition = conditionOf(range.key, options);
    if (condition === undefined) return new RangeDelete(this.#view, this.#caller, range, options ?? {}).run();
    if (range.end !== undefined) throw badArgument('selector', 'be one key if ifUnchanged is given', selector);
    const operation = deleteRangeOperation(range, options);
    const { group, revision, succeeded, results } = await this.#conditional('delete', condition, operation, options);
    const { deleted, prevKvs } = results[0]?.kind === 'delete' ? results[0] : { deleted: 0, prevKvs: [] };
    return { deleted, prevKvs, writes: [{ group, revision }], succeeded };
  }

  async expire(key: BytesLike, ttlMs: number, options: WriteOptions | undefined): Promise<boolean> {
    checkCall(options, EXPIRE_RULES);
    check('ttlMs', ttlMs, TIME_TO_LIVE);
    const put = putOperationOf(key, NO_BYTES, { ignoreValue: true, ttlMs });
    const exists = { key: put.key, end: undefined, target: 'version', relation: 'greater', operand: 0 } as const;
    return (await this.#conditional('expire', exists, put, options)).succeeded;
  }

  number<N extends number | bigint>(
    action: NumberOperation['action'],
    key: BytesLike,
    operand: N,
    options: NumberOptions | undefined,
  ): Promise<NumberLike<N>> {
    checkCall(options, NUMBER_RULES[action]);
    const operation = numberOperationOf(action, key, operand, options);
    return this.#sendForKey(action, operation, operation.key, options, readNumber) as Promise<NumberLike<N>>;
  }

  txn(spec: TxnSpec, options: WriteOptions | undefined): Promise<TxnResult> {
    checkCall(options, TXN_RULES);
    const keyspace = options?.keyspace ?? 0;
    const command = { keyspace, operation: txnOperationOf(spec, keyspace) };
    const pinned = groupOfKeyspace(keyspace);
    const vshard = vshardOfCommand(command);
    if (pinned === undefined && vshard === undefined)
      throw invalidArgument('txn', 'a transaction needs a condition or an operation');
    const to = pinned === undefined ? { vshard: vshard as number, group: 0 } : groupWide(pinned);
    return this.#caller.write('txn', command, to, options, readTxn).catch(explainLargeTxn);
  }

  /** A put that asks for the previous pair gets the present one if the condition fails. */
  #conditional(
    name: string,
    condition: Compare,
    write: Operation,
    options: WriteOptions | undefined,
  ): Promise<TxnResult> {
    const failure = write.kind === 'put' && write.prevKv ? [rangeOperation(condition)] : [];
    const txn: TxnOperation = { kind: 'txn', compares: [condition], success: [write], failure };
    return this.#sendForKey(name, txn, condition.key, options, readTxn);
  }

  #sendForKey<K extends Operation['kind'], T>(
    name: string,
    operation: Operation & { readonly kind: K },
    key: Uint8Array,
    options: WriteOptions | undefined,
    read: AnswerReader<K, T>,
  ): Promise<T> {
    const keyspace = options?.keyspace ?? 0;
    return this.#caller.write(name, { keyspace, operation }, keyDestination(keyspace, key), options, read);
  }
}

/** `ifUnchanged: undefined` is a condition too: it is what `get` returned for a missing key. */
function conditionOf(key: Uint8Array, options: PutOptions | undefined): Compare | undefined {
  if (options === undefined || (options.ifMissing !== true && !('ifUnchanged' in options))) return undefined;
  const { ifMissing, ifUnchanged: seen = 0 } = options;
  if (ifMissing === true && seen !== 0) throw badArgument('ifUnchanged', 'be left out if ifMissing is given', seen);
  if (typeof seen !== 'number' && !equals(bytesOf(seen.key, 'ifUnchanged.key'), key)) {
    throw badArgument('ifUnchanged', 'be a pair of the key that is written', seen);
  }
  const operand = typeof seen === 'number' ? seen : seen.modRevision;
  return { key, end: undefined, target: 'mod', relation: 'equal', operand };
}
