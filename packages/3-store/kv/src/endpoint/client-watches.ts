import { type FlotillaError, malformedFrame, toFlotillaError } from '@flotilla/errors/internal';
import type { WatchMessage } from '@flotilla/protocol';
import { invalidCommand, SHARDED_KEYSPACE, type WatchMoreMessage } from '@flotilla/protocol/internal';
import type { ConnectionGate } from '../access/connection-gate.js';
import { ConnectionWatch } from './connection-watch.js';
import type { EndpointContext } from './endpoint-context.js';
import { keptWatch } from './kept-watch.js';
import { MergedWatch } from './merged-watch.js';
import { type ConnectionRelay, hasWorkingReplica, type ServedWatch } from './relay.js';
import type { SendBuffer } from './send-buffer.js';
import type { TurnQueue } from './turn-queue.js';
import type { Watches } from './watches.js';

type WatchServices = EndpointContext & { readonly watches: Watches; readonly watchStarts: TurnQueue };

/** The connection that the watches belong to. */
interface WatchingClient {
  readonly buffer: SendBuffer;
  readonly gate: ConnectionGate;
  /** Whether the client is another server. */
  isHop(): boolean;
  openRelay(): ConnectionRelay | undefined;
}

/** The watches of one connection, by their ids. */
export class ClientWatches {
  readonly #services: WatchServices;
  readonly #client: WatchingClient;
  readonly #watches = new Map<number, ServedWatch>();

  constructor(services: WatchServices, client: WatchingClient) {
    this.#services = services;
    this.#client = client;
  }

  get size(): number {
    return this.#watches.size;
  }

  /** Begins a watch, or ends it with the refusal. @throws {FlotillaError} MalformedFrame */
  open(received: WatchMessage, mayRelay: boolean, refusal: FlotillaError | undefined): void {
    const { id, groups, keyspace } = received;
    const { buffer, gate } = this.#client;
    if (this.#watches.has(id)) {
      throw malformedFrame('an id that is taken', { message: `watch id ${id} is already in use on this connection` });
    }
    if (groups !== undefined && keyspace !== SHARDED_KEYSPACE)
      refusal ??= invalidCommand('keyspace', 'only keyspace 0 can be watched in several groups');
    if (refusal !== undefined) {
      buffer.writer.watchEnded(id, refusal);
      return buffer.written();
    }
    const { watches, watchStarts: starts } = this.#services;
    const message = keptWatch(received, gate.hidesMachinesFrom(received));
    const onEnded = this.#forget;
    const relayed = mayRelay ? this.#relayed : () => undefined;
    const watch =
      groups === undefined
        ? (relayed(message, onEnded) ?? new ConnectionWatch(message, buffer, watches, onEnded))
        : new MergedWatch(message, groups, { buffer, watches, starts, relayed, onEnded });
    this.#watches.set(id, watch);
    gate.admit(
      groups === undefined ? message : { ...message, groups },
      () => watch.cancelled || watch.begin(),
      (_, error) => watch.cancelled || watch.ended(toFlotillaError(error)),
    );
  }

  readonly #relayed = (message: WatchMessage, onEnded: (id: number) => void): ServedWatch | undefined => {
    const { group } = message;
    // The server's own client asks for the leader, which keeps history for the watches that it knows of.
    const isHere =
      hasWorkingReplica(this.#services, group) && (this.#services.leaders.leads(group) || !this.#client.isHop());
    return isHere ? undefined : this.#client.openRelay()?.watch(message, onEnded);
  };

  readonly #forget = (id: number): void => {
    this.#watches.delete(id);
    this.#client.gate.ended('watches', id);
  };

  /** Further groups cost a token as much as a new watch. */
  more({ id, groups }: WatchMoreMessage): void {
    const watch = this.#watches.get(id);
    if (!(watch instanceof MergedWatch) || watch.cancelled) return;
    try {
      this.#client.gate.checkMoreGroups(watch.message, groups.length);
    } catch (error) {
      return watch.ended(toFlotillaError(error));
    }
    watch.add(groups);
  }

  unwatch(id: number, group: number | undefined): void {
    const watch = this.#watches.get(id);
    if (group !== undefined && watch instanceof MergedWatch) return watch.remove(group);
    watch?.cancel();
    this.#forget(id);
  }

  wantProgress(id: number, group: number | undefined): void {
    this.#watches.get(id)?.wantProgress(group);
  }

  progressDue(): void {
    for (const watch of this.#watches.values()) watch.progressDue();
  }

  resume(): void {
    for (const watch of this.#watches.values()) watch.resume();
  }

  /** Ends those that a new token does not allow. */
  endRefused(): void {
    for (const watch of this.#watches.values()) {
      const refusal = this.#client.gate.refusalOf(watch.message);
      if (refusal === undefined) continue;
      watch.cancel();
      watch.ended(refusal);
    }
  }

  /** Stops all events, and tells the client nothing. */
  cancelAll(): void {
    for (const watch of this.#watches.values()) watch.cancel();
    this.#watches.clear();
  }
}
