import type { FlotillaError } from '@flotilla/errors';
import type { Command, Consistency, RangeAnswer, RangeOperation, WatchMessage } from '@flotilla/protocol';
import type { GroupOutcome, GroupRead, ProposeMessage, ReadMessage } from '@flotilla/protocol/internal';
import type { EndpointContext } from './endpoint-context.js';
import type { Requester } from './pending-requests.js';
import type { SendBuffer } from './send-buffer.js';

/** Forwards to other servers what this one cannot serve. It gets only what the gate has admitted. */
export interface Relay {
  /** Called at the first forwarded message of a connection. */
  open(requester: Requester, buffer: SendBuffer): ConnectionRelay;
  /** Sends a request of the request lane to a replica of a group. Resolves to its reply. */
  ask(group: number, body: Uint8Array, signal: AbortSignal): Promise<Uint8Array>;
}

/** The relay, as one client's connection uses it. */
export interface ConnectionRelay {
  /** The requester gets one answer or failure, also after `cancel`. */
  request(message: ProposeMessage | ReadMessage): void;
  /** Makes one attempt at the groups of a merged read. The pages lack those that it cannot read. Never rejects. */
  readGroups(
    id: number,
    command: Command & { readonly operation: RangeOperation },
    consistency: Consistency,
    groups: readonly GroupRead[],
  ): Promise<readonly { readonly page: RangeAnswer; readonly outcomes: ReadonlyMap<number, GroupOutcome> }[]>;
  cancel(id: number): void;
  watch(message: WatchMessage, onEnded: (id: number) => void): ServedWatch;
  /** The connection is gone. It has cancelled its watches. */
  close(): void;
}

/** A watch of a connection, on this server or on another. */
export interface ServedWatch {
  readonly message: WatchMessage;
  readonly cancelled: boolean;
  begin(): void;
  /** The client asks up to which revision it has received all events. */
  wantProgress(group?: number): void;
  /** The interval between progress messages has passed. @param isAsked Default: as the message says */
  progressDue(isAsked?: boolean): void;
  /** The connection has room again. */
  resume(): void;
  /** Stops the events, and tells the client nothing. */
  cancel(): void;
  /** Tells the client why the watch is over. */
  ended(error: FlotillaError): void;
}

/** Whether this node has a replica of the group that keeps up with it. */
export function hasWorkingReplica({ leaders, node }: EndpointContext, group: number): boolean {
  return leaders.has(group) && !node.isDiskStuck;
}

/** Whether only another node can serve a request. */
export function belongsElsewhere(context: EndpointContext, message: ProposeMessage | ReadMessage): boolean {
  const needsLeader = message.kind === 'propose' || message.consistency === 'linearizable';
  return !(needsLeader ? context.leaders.leads(message.group) : hasWorkingReplica(context, message.group));
}
