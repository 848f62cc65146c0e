import { type ClusterView, coreOf, readMerged } from '@flotilla/client/internal';
import type { ClusterNode } from '@flotilla/cluster';
import { type FlotillaError, overloaded, toFlotillaError } from '@flotilla/errors/internal';
import { type ConnectionRelay, type Relay, type Requester, type SendBuffer } from '@flotilla/kv/internal/endpoint';
import type { ProposeMessage, ReadMessage } from '@flotilla/protocol/internal';
import type { Runtime } from '@flotilla/runtime';
import { hopFailed, linkFor } from './hop.js';
import type { OwnClient } from './own-client.js';
import { RelayedRequest } from './relayed-request.js';
import { RelayedWatch, type WatchHop, type WatchRoom } from './relayed-watch.js';
import { UpstreamBundles } from './upstream-bundle.js';
import type { SharedWatches } from './upstream-watch.js';

/** Bytes of the forwarded requests without an answer: of one connection, and of all. */
const CONNECTION_BYTES_MAX = 8 * 1_048_576;
const SERVER_BYTES_MAX = 128 * 1_048_576;

/** Watches times the groups in which they are forwarded: of the subject of a token, and of any other connection. */
const SUBJECT_GROUP_WATCHES_MAX = 65_536;
const CONNECTION_GROUP_WATCHES_MAX = 262_144;

/** The forwarded requests of one connection that have no answer yet. */
interface InFlight {
  readonly requests: Map<number, RelayedRequest>;
  /** Each ends a merged read. */
  readonly mergedReads: Map<number, AbortController>;
  bytes: number;
}

/**
 * Forwards requests and watches over the links of the server's own client. It makes one attempt. Only the client that
 * sent a request knows whether another is safe.
 */
export class ServerRelay implements Relay, WatchHop {
  readonly sharedWatches: SharedWatches = new Map();
  readonly bundles: UpstreamBundles = new UpstreamBundles();
  readonly runtime: Runtime;
  readonly #own: OwnClient;
  readonly #requests = new Set<RelayedRequest>();
  /** By subject or connection. */
  readonly #groupWatches = new Map<string | Requester, number>();
  #bytes = 0;
  readonly stop: () => void;

  constructor(own: OwnClient, node: ClusterNode, runtime: Runtime) {
    this.#own = own;
    this.runtime = runtime;
    this.stop = node.observe({
      leaderChanged: ({ group, leader }) => {
        if (leader === 0) return;
        own.view?.setLeader(group, { node: leader, address: undefined });
        for (const request of this.#requests) request.leaderChanged(group, leader);
      },
    });
  }

  withView(use: (view: ClusterView) => void, failed: (error: FlotillaError) => void): void {
    const { view } = this.#own;
    if (view !== undefined) return use(view);
    this.#own.get().then(
      () => this.withView(use, failed),
      (error: unknown) => failed(toFlotillaError(error)),
    );
  }

  open(requester: Requester, buffer: SendBuffer): ConnectionRelay {
    const connection: InFlight = { requests: new Map(), mergedReads: new Map(), bytes: 0 };
    let room: WatchRoom | undefined;
    return {
      request: (message) => this.#forward(message, requester, connection),
      readGroups: (...read) => this.#readGroups(connection, ...read),
      cancel: (id) => {
        connection.requests.get(id)?.cancel();
        connection.mergedReads.get(id)?.abort();
      },
      watch: (message, onEnded) => new RelayedWatch(this, (room ??= this.#roomOf(requester)), message, buffer, onEnded),
      close: () => {
        for (const request of connection.requests.values()) request.abandon();
        for (const read of connection.mergedReads.values()) read.abort();
      },
    };
  }

  #roomOf(requester: Requester): WatchRoom {
    const counts = this.#groupWatches;
    const client = requester.owner ?? requester;
    const limit = client === requester ? CONNECTION_GROUP_WATCHES_MAX : SUBJECT_GROUP_WATCHES_MAX;
    return {
      take: () => {
        const count = counts.get(client) ?? 0;
        if (count >= limit) return overloaded('relayed watches times their groups', limit);
        counts.set(client, count + 1);
        return undefined;
      },
      give: () => {
        const count = (counts.get(client) ?? 0) - 1;
        if (count > 0) counts.set(client, count);
        else counts.delete(client);
      },
    };
  }

  /** Until it has ended, a request counts for its connection and for the server. */
  #forward(message: ProposeMessage | ReadMessage, requester: Requester, connection: InFlight): void {
    const { id } = message;
    if (connection.bytes >= CONNECTION_BYTES_MAX)
      return requester.fail(id, overloaded('relayed bytes of one connection', CONNECTION_BYTES_MAX));
    if (this.#bytes >= SERVER_BYTES_MAX) return requester.fail(id, overloaded('relayed bytes', SERVER_BYTES_MAX));
    const request: RelayedRequest = new RelayedRequest(this, message, requester, () => {
      connection.requests.delete(id);
      connection.bytes -= request.bytes;
      this.#requests.delete(request);
      this.#bytes -= request.bytes;
    });
    connection.requests.set(id, request);
    connection.bytes += request.bytes;
    this.#requests.add(request);
    this.#bytes += request.bytes;
    request.send();
  }

  async #readGroups(
    { mergedReads }: InFlight,
    ...[id, command, consistency, groups]: Parameters<ConnectionRelay['readGroups']>
  ): ReturnType<ConnectionRelay['readGroups']> {
    const end = new AbortController();
    const options = { signal: end.signal };
    mergedReads.set(id, end);
    try {
      const { parts, caller } = coreOf(await this.#own.get(options)).services;
      const query = { name: 'range', consistency, options, commandFor: () => command };
      return await readMerged(parts.view, caller, groups, query);
    } catch {
      // The client asks for some of these groups alone, and then learns the reason.
      return [];
    } finally {
      mergedReads.delete(id);
    }
  }

  async ask(group: number, body: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    const view = await new Promise<ClusterView>((resolve, reject) => this.withView(resolve, reject));
    const link = linkFor(view, group, true);
    if (link === undefined) throw hopFailed(view, group, 0, 'definite');
    return link.request(body, signal).catch((cause: unknown) => {
      throw hopFailed(view, group, link.nodeId, 'definite', cause);
    });
  }
}
