import { utf8Encode } from '@flotilla/bytes';
import type { CallOptions, InstanceOptions, Keyspace } from '@flotilla/client';
import { type ClientCore, coreOf } from '@flotilla/client/internal';
import {
  CallOrder,
  fetchPairs,
  type MachineCaller,
  type Pairs,
  type Send,
  sendCalls,
  stateDecoder,
  type StateReader,
} from '@flotilla/client/internal/machine';
import { type Batch, type Call, instanceOfHead } from '@flotilla/kv/internal/protocol';
import { inSlices, type InstanceState, type Reply, thrownBy } from '@flotilla/machine-format/internal';
import type { AnyMachine } from '../define-machine.js';
import { MachineCode } from '../instance/machine-code.js';
import { FollowedState } from '../legacy/followed-state.js';
import { decodeLegacyHead } from '../legacy/formats.js';
import { shapedCopyOf } from '../legacy/machine-runner.js';
import { encodeMemberBatch } from '../legacy/member-batch.js';
import { adaptersFor, otherShape } from './earlier-version.js';

/** After the key of a head, it ends the keys before the timers. They include the state of cluster level 3. */
const STATE_KEYS_END = '/t';

/** Calls one machine with its code at hand, which it uses where the serving member has another version. */
export class MemberCaller implements MachineCaller {
  readonly order: CallOrder;
  readonly #machine: AnyMachine;
  readonly #code: MachineCode;
  readonly #client: Keyspace;
  readonly #core: ClientCore;
  readonly #localNode: () => number;

  /** @param localNode The node that serves local queries; 0 for any */
  constructor(machine: AnyMachine, client: Keyspace, localNode: () => number) {
    this.#machine = machine;
    this.#code = new MachineCode(machine);
    this.#client = client;
    this.#core = coreOf(client);
    this.#localNode = localNode;
    const { runtime, settings } = this.#core.services.parts;
    this.order = new CallOrder(runtime, settings);
  }

  call(headKey: string, call: Call, options: InstanceOptions): Promise<Uint8Array> {
    return Object.hasOwn(this.#machine.commands, call.name)
      ? this.order.add(headKey, call, options, this.#sendCommands)
      : this.#query(headKey, call, options);
  }

  async #query(headKey: string, call: Call, options: InstanceOptions): Promise<Uint8Array> {
    const { version } = this.#machine;
    const reply = await this.#send('query', headKey, { version, calls: [call] }, options);
    // Otherwise the serving member lacks this query.
    return reply.kind === 'bare' ? reply.outcome : this.#code.query(await this.#fetch(headKey, options), version, call);
  }

  readonly #sendCommands: Send = async (headKey, calls, options) => {
    const reply = await this.#send('call', headKey, { version: this.#machine.version, calls }, options);
    if (reply.kind === 'bare') return [reply.outcome];
    this.order.mayBatch = true;
    return reply.kind === 'outcomes'
      ? reply.outcomes
      : this.#sendAsEarlier(headKey, { version: reply.version, calls }, options);
  };

  async #sendAsEarlier(
    headKey: string,
    { version, calls }: Batch,
    options: CallOptions,
  ): Promise<readonly Uint8Array[]> {
    const { runtime } = this.#core.services.parts;
    const state = await this.#fetch(headKey, options);
    const context = {
      key: instanceOfHead(utf8Encode(headKey))?.key,
      caller: undefined,
      now: Math.floor(runtime.wallClock()),
      random: () => runtime.random(),
    };
    const adapters = await inSlices(runtime, adaptersFor(this.#code, version, state, calls, context));
    if (adapters.length === 0) return [otherShape(calls[0] as Call, this.#machine.version, version)];
    const batch = { version, calls: calls.slice(0, adapters.length), isExact: true };
    const reply = await this.#send('call', headKey, batch, options);
    return reply.kind === 'outcomes' ? reply.outcomes.map((outcome, at) => adapters[at]?.(outcome) ?? outcome) : [];
  }

  #send(kind: 'call' | 'query', headKey: string, batch: Batch, options: InstanceOptions): Promise<Reply> {
    const { name } = batch.calls[0] as Call;
    return sendCalls(
      this.#core.caller,
      { kind, headKey, name, body: encodeMemberBatch(batch), near: this.#localNode() },
      options,
    );
  }

  readerOf(headKey: string): StateReader {
    const decode = this.#decoderOf(headKey);
    const stateOf = async (pairs: Pairs): Promise<object> => {
      try {
        return this.#code.stateIn(this.#code.version, await decode(pairs)).value;
      } catch (error) {
        throw thrownBy(error);
      }
    };
    return { range: stateKeysOf(headKey), stateOf };
  }

  async #fetch(headKey: string, options: InstanceOptions): Promise<InstanceState> {
    return this.#decoderOf(headKey)(await fetchPairs(this.#client, stateKeysOf(headKey), options));
  }

  #decoderOf(headKey: string): (pairs: Pairs) => Promise<InstanceState> {
    const legacy = new FollowedState(this.#machine, headKey);
    return stateDecoder(this.#core.services.parts.runtime, headKey, (head, read) =>
      shapedCopyOf(legacy.stateOf(decodeLegacyHead(head), read)),
    );
  }
}

function stateKeysOf(headKey: string): StateReader['range'] {
  return { key: headKey, end: headKey + STATE_KEYS_END };
}
