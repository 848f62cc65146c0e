import { utf8Encode } from '@flotilla/bytes/internal';
import type { InstanceOptions } from '@flotilla/client';
import {
  type CallerParts,
  CallOrder,
  fetchPairs,
  type MachineCaller,
  type OwnIndex,
  READS_APPENDS,
  type Send,
  sendCalls,
  standInFor,
  type StateAnswer,
  type StateDecoder,
  type StateReader,
} from '@flotilla/client/internal/machine';
import { ANY_VERSION, type Batch, type Call, encodeBatch, instanceOfHead, NO_KEY } from '@flotilla/protocol/internal';
import {
  callOf,
  type InstanceState,
  isReturned,
  settle,
  type Reply,
  thrownBy,
} from '@flotilla/machine-format/internal';
import type { AnyMachine } from '../machine-types.js';
import { MachineCode } from '../instance/machine-code.js';
import { timeAfter } from '../instance/instance-time.js';

/** After the key of a head, it ends the keys before the timers. They include the state in any format. */
const STATE_KEYS_END = '/t';

type DecoderOf = (headKey: string) => StateDecoder;

/** The member whose program makes the calls. */
export interface CallingMember {
  /** The node that serves local queries; 0 for any. */
  readonly node: () => number;
  /** The id of its release, which its commands carry in the place of a version. */
  readonly release?: () => number;
  /** False until the other members know that release. Its queries then run here. */
  readonly isKnown?: () => boolean;
}

/**
 * Calls one machine with its code at hand. Commands run in the version that the members use, as those of clients do.
 * Queries and followers use the code for a migrated copy of the state.
 */
export class MemberCaller implements MachineCaller {
  readonly order: CallOrder;
  readonly version: number;
  readonly #machine: AnyMachine;
  readonly #code: MachineCode;
  readonly #parts: CallerParts;
  readonly #decoderOf: DecoderOf;
  readonly #member: CallingMember;

  constructor(machine: AnyMachine, parts: CallerParts, decoderOf: DecoderOf, member: CallingMember) {
    this.#machine = machine;
    this.version = machine.version;
    this.#code = new MachineCode(machine);
    this.#parts = parts;
    this.#decoderOf = decoderOf;
    this.#member = member;
    this.order = new CallOrder(parts.runtime, parts.settings);
  }

  get release(): number {
    return this.#member.release?.() ?? ANY_VERSION;
  }

  call(headKey: string, call: Call, options: InstanceOptions): Promise<Uint8Array> {
    return this.isCommand(headKey, call.name)
      ? this.order.add(headKey, call, options, this.#sendCommands)
      : this.query(headKey, call, options);
  }

  isCommand(_headKey: string, name: string): boolean {
    return Object.hasOwn(this.#machine.commands, name);
  }

  async query(headKey: string, call: Call, options: InstanceOptions): Promise<Uint8Array> {
    const { version } = this;
    const isSent = this.#member.isKnown?.() !== false;
    const reply = isSent ? await this.#send('query', headKey, { version, calls: [call] }, options) : undefined;
    if (reply?.kind === 'bare') return reply.outcome;
    // The serving member lacks this query, or may have older code for it.
    const { client, runtime } = this.#parts;
    const state = await this.#decoderOf(headKey)(await fetchPairs(client, stateKeysOf(headKey), options));
    const key = instanceOfHead(utf8Encode(headKey))?.key;
    const now = timeAfter(state.head.timeMs, runtime.wallClock());
    return this.#code.query(state, version, call, { key: key ?? NO_KEY, now, caller: undefined });
  }

  readonly #sendCommands: Send = async (headKey, calls, options) => {
    const reply = await this.#send('call', headKey, { version: this.release, calls }, options);
    return reply.kind === 'outcomes' ? reply.outcomes : [];
  };

  #send(kind: 'call' | 'query', headKey: string, batch: Batch, options: InstanceOptions): Promise<Reply> {
    const { name } = batch.calls[0] as Call;
    const standIn = (): Uint8Array => encodeBatch({ ...batch, calls: standInFor(batch.calls) });
    const request = { kind, headKey, name, body: encodeBatch(batch), standIn, near: this.#member.node() };
    return sendCalls(this.#parts.sender, request, options);
  }

  readerOf(headKey: string): StateReader {
    const decode = this.#decoderOf(headKey);
    const stateOf: StateReader['stateOf'] = async (pairs, options) => {
      const state = await decode(pairs);
      if (this.#code.needsStoring(this.version, state) && (await this.#isStoredAnew(headKey, state, options)))
        return undefined;
      try {
        return this.#code.stateToRead(this.version, state);
      } catch (error) {
        throw thrownBy(error);
      }
    };
    return { range: stateKeysOf(headKey), stateOf };
  }

  /** The leader stores the generated fields of a state before it answers, if it can. */
  async #isStoredAnew(headKey: string, { head }: InstanceState, options: InstanceOptions): Promise<boolean> {
    const batch = {
      version: ANY_VERSION,
      question: 'state',
      calls: [callOf('follow', [head.id, true, READS_APPENDS])],
    } as const;
    const reply = await this.#send('query', headKey, batch, options);
    return (
      reply.kind === 'bare' && isReturned(reply.outcome) && (settle(reply.outcome) as StateAnswer).state === undefined
    );
  }

  ownIndex(name: string): OwnIndex | undefined {
    const newest = this.#code.newestIndexes.find((index) => index.name === name);
    return newest && { asker: { node: this.#member.node(), text: newest.signature, declared: newest.declared } };
  }
}

function stateKeysOf(headKey: string): StateReader['range'] {
  return { key: headKey, end: headKey + STATE_KEYS_END };
}
