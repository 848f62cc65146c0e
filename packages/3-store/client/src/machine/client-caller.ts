import { isFlotillaError } from '@flotilla/errors';
import { ANY_VERSION, type Batch, type Call, encodeBatch, STATE_END } from '@flotilla/protocol/internal';
import { callOf, type FieldPath, isRefusal, settle, unnotedFields } from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import type { Caller } from '../data/call.js';
import { DONE, linkedAbort } from '../request/long-calls.js';
import { CallOrder, type Send } from './call-order.js';
import type { CallerParts } from './caller-parts.js';
import { headAmong, READS_APPENDS, stateDecoder, type StateReader } from './instance-reader.js';
import type { InstanceOptions } from './instances-api.js';
import type { MachineCaller } from './instances.js';
import { type InstanceRequest, sendCalls, standInFor } from './send-calls.js';

/**
 * The answer to the question `state`. It has no `state` if the stored one needs no conversion, or if the instance has
 * changed meanwhile.
 */
export interface StateAnswer {
  /** The version that the members use; 0 if none runs the machine. */
  readonly version: number;
  /** The fields of `initial`. A stored state that lacks one may need it added. */
  readonly fields?: readonly FieldPath[];
  readonly state?: object;
}

/** Stands for the outcome of a call that waited among the commands, and turned out to be a query. */
const IS_QUERY = new Uint8Array(0);

interface OwnNames {
  readonly commands: readonly string[];
  readonly queries: readonly string[];
  readonly node: () => number;
  /** The id of its release, which its calls carry in the place of a version. */
  readonly release: () => number;
}

/** Calls one machine without its code. It asks the members for all that it cannot know. */
export class ClientCaller implements MachineCaller {
  readonly order: CallOrder;
  readonly version: number = ANY_VERSION;
  readonly #release: number;
  readonly #sender: Caller;
  readonly #timeoutMs: number;
  readonly #runtime: Runtime;
  readonly #own: OwnNames | undefined;
  readonly #kinds = new Map<string, 'command' | 'query'>();

  /**
   * @param own For a member that knows the names of its own functions. Its stale queries go to its own replica
   * @param release For a server that passes on the call of a member
   */
  constructor({ sender, runtime, settings, tokenFailure }: CallerParts, own?: OwnNames, release: number = ANY_VERSION) {
    this.#release = release;
    this.#own = own;
    for (const name of own?.commands ?? []) this.#kinds.set(name, 'command');
    for (const name of own?.queries ?? []) this.#kinds.set(name, 'query');
    this.#sender = sender;
    this.#timeoutMs = settings.requestTimeoutMs;
    this.#runtime = runtime;
    this.order = new CallOrder(runtime, settings, tokenFailure);
  }

  /** A name that is not known yet may be a command's, so its call keeps its place among them. */
  get release(): number {
    return this.#own?.release() ?? this.#release;
  }

  async call(headKey: string, call: Call, options: InstanceOptions): Promise<Uint8Array> {
    const begun = this.#runtime.now();
    let outcome =
      this.#kinds.get(call.name) === 'query'
        ? IS_QUERY
        : await this.order.add(headKey, call, options, this.#sendByKind, this);
    if (outcome === IS_QUERY) outcome = await this.query(headKey, call, this.#timeLeft(options, begun));
    // The members may have got other code.
    if (isRefusal(outcome) && this.#own === undefined) this.#kinds.delete(call.name);
    return outcome;
  }

  async isCommand(headKey: string, name: string, options: InstanceOptions): Promise<boolean> {
    return (this.#kinds.get(name) ?? (await this.#learnKind(headKey, name, options))) === 'command';
  }

  /** Resolves to the outcome of a call that is known to be a command. */
  command(headKey: string, call: Call, options: InstanceOptions): Promise<Uint8Array> {
    return this.order.add(headKey, call, options, (_, calls, left) => this.#send('call', headKey, { calls }, left));
  }

  /** Resolves to the outcome of a call that is known to be a query. */
  async query(
    headKey: string,
    call: Call,
    options: InstanceOptions,
    question?: Batch['question'],
  ): Promise<Uint8Array> {
    return (await this.#send('query', headKey, { question, calls: [call] }, options))[0] as Uint8Array;
  }

  readonly #sendByKind: Send = async (headKey, calls, options) => {
    const { name } = calls[0] as Call;
    const kind = this.#kinds.get(name);
    if (kind === undefined) return this.#sendFirst(headKey, calls[0] as Call, options);
    const otherAt = calls.findIndex((call) => this.#kinds.get(call.name) !== kind);
    const alike = otherAt < 0 ? calls : calls.slice(0, otherAt);
    return kind === 'query' ? alike.map(() => IS_QUERY) : this.#send('call', headKey, { calls: alike }, options);
  };

  /**
   * Learns whether a name is a command or a query. The call goes out as a trial meanwhile, so that a command need not
   * wait for the answer. Resolves to no outcome if it has not run.
   */
  async #sendFirst(headKey: string, call: Call, options: InstanceOptions): Promise<readonly Uint8Array[]> {
    const learned = this.#learnKind(headKey, call.name, options);
    const end = linkedAbort(options.signal);
    void learned.then(
      (kind) => kind === 'query' && end.abort(DONE),
      () => undefined,
    );
    try {
      return await this.#send('call', headKey, { question: 'kind', calls: [call] }, { ...options, signal: end.signal });
    } catch (error) {
      // The trial of a query has changed nothing, however it has ended. If the name stays unknown, the error counts.
      if (isFlotillaError(error) && error.outcome === 'unknown' && (await learned.catch(() => '')) !== 'query')
        throw error;
      return learned.then(() => []);
    } finally {
      end.abort(DONE);
    }
  }

  async #learnKind(headKey: string, name: string, options: InstanceOptions): Promise<'command' | 'query'> {
    const ask = (given: InstanceOptions): Promise<Uint8Array> => this.query(headKey, callOf(name, []), given, 'kind');
    // Any replica may say what the name is, so that stale queries need no majority. Only the leader may deny it.
    const outcome = await ask({ ...options, consistency: 'stale' }).catch((error: unknown) => {
      if (!isFlotillaError(error, 'InvalidArgument')) throw error;
      return ask(options);
    });
    const kind = settle(outcome) as 'command' | 'query';
    this.#kinds.set(name, kind);
    return kind;
  }

  async #send(
    kind: InstanceRequest['kind'],
    headKey: string,
    batch: Omit<Batch, 'version'>,
    options: InstanceOptions,
  ): Promise<readonly Uint8Array[]> {
    const { name } = batch.calls[0] as Call;
    const version = this.release;
    const { calls } = batch;
    const body = encodeBatch({ ...batch, version });
    const standIn = (): Uint8Array => encodeBatch({ ...batch, calls: standInFor(calls), version: ANY_VERSION });
    const [near, hasSeveralCalls] = [this.#own?.node() ?? 0, calls.length > 1];
    const reply = await sendCalls(this.#sender, { kind, headKey, name, body, standIn, near, hasSeveralCalls }, options);
    return reply.kind === 'bare' ? [reply.outcome] : reply.kind === 'outcomes' ? reply.outcomes : [];
  }

  #timeLeft(options: InstanceOptions, begun: number): InstanceOptions {
    const { timeoutMs = this.#timeoutMs } = options;
    return { ...options, timeoutMs: Math.max(1, Math.ceil(begun + timeoutMs - this.#runtime.now())) };
  }

  /** It decodes the stored state. Only where that needs `initial` or `migrate`, it asks a member. */
  readerOf(headKey: string): StateReader {
    const decode = stateDecoder(this.#runtime, headKey);
    let version = Infinity;
    let fields: readonly FieldPath[] = [];
    const ask = async (args: readonly unknown[], options: InstanceOptions): Promise<object | undefined> => {
      const answer = settle(await this.query(headKey, callOf('follow', args), options, 'state')) as StateAnswer;
      ({ version, fields = [] } = answer);
      return answer.state;
    };
    return {
      range: { key: headKey, end: headKey + STATE_END },
      stateOf: async (pairs, options) => {
        const head = headAmong(pairs, headKey);
        const needsCode = (): boolean => head.id === 0 || head.former !== undefined || head.version < version;
        if (needsCode()) {
          const converted = await ask([head.id, false, READS_APPENDS], options);
          if (needsCode()) return converted;
        }
        const { value, deleted } = (await decode(pairs)).current;
        return unnotedFields(value, fields, deleted).length === 0
          ? value
          : ask([head.id, true, READS_APPENDS], options);
      },
    };
  }
}
