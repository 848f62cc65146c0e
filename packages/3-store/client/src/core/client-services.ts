import type { FlotillaError } from '@flotilla/errors';
import { type KeyRange, spansMachines } from '@flotilla/protocol/internal';
import type { AdminCaller } from '../admin/admin-caller.js';
import type { KeyAccess } from '../client-api.js';
import { clientClosed, clientOverloaded } from '../client-errors.js';
import type { ClientContext } from '../cluster-view/cluster-view.js';
import type { NodeLinks } from '../connection/node-links.js';
import { type Coordination, coordinationOf } from '../coordination.js';
import { Caller } from '../data/call.js';
import type { Principal } from '../data/principal.js';
import { NamedCalls } from '../keyspace/named-calls.js';
import type { RequestEngine } from '../request/request-engine.js';
import { sendOnce } from '../request/send-once.js';
import { KeyWatch } from '../watch/key-watch.js';
import type { WatchOptions } from '../watch/watch-api.js';

/** A server holds watches for many visitors, so each may buffer less than a program's own. */
const VISITOR_WATCH_BUFFER = { watchEventsMax: 1_024, watchBytesMax: 262_144 };

type Service<T> = new (coordination: Coordination) => T;

/** The way to a cluster. All scopes of a client share it. */
export interface ClientParts extends ClientContext {
  readonly links: NodeLinks;
  readonly engine: RequestEngine;
  readonly admin: AdminCaller;
  /** Makes the client on which locks, updates and the directory of keyspaces are built. */
  clientOf(services: ClientServices): KeyAccess;
}

/**
 * What one principal has open: watches, leases, and calls of several requests. Each service is made at its first use,
 * since a server has a principal for each HTTP request.
 */
export class ClientServices {
  readonly parts: ClientParts;
  readonly caller: Caller;
  readonly #principal: Principal | undefined;
  readonly #watches = new Set<KeyWatch>();
  #named: NamedCalls | undefined;
  #coordination: Coordination | undefined;
  #shared: Map<Service<unknown>, unknown> | undefined;
  #isClosed = false;

  constructor(parts: ClientParts, principal?: Principal, named?: NamedCalls) {
    const { engine, runtime, settings } = (this.parts = parts);
    this.caller = new Caller({
      engine,
      runtime,
      timeoutMs: settings.requestTimeoutMs,
      principal,
      sendOnce: (...request) => sendOnce(this.coordination, ...request),
    });
    this.#principal = principal;
    this.#named = named;
  }

  /** The services of another principal. These look up its keyspaces, since a token may not use the directory. */
  actingFor(principal: Principal): ClientServices {
    return new ClientServices(this.parts, principal, this.named);
  }

  get coordination(): Coordination {
    return (this.#coordination ??= coordinationOf(this.parts.clientOf(this), this.parts, this.caller));
  }

  get named(): NamedCalls {
    return (this.#named ??= new NamedCalls(this.coordination));
  }

  /** The principal's one instance of a class. The caller names the class, so a bundle has only those that it uses. */
  shared<T>(service: Service<T>): T {
    this.#shared ??= new Map();
    if (!this.#shared.has(service)) this.#shared.set(service, new service(this.coordination));
    return this.#shared.get(service) as T;
  }

  /** Why a watch is being retried; undefined if none is. */
  get watchWaitsFor(): FlotillaError | undefined {
    for (const { waitingFor } of this.#watches) if (waitingFor !== undefined) return waitingFor;
    return this.coordination.deletions.waitingFor();
  }

  /** @throws {FlotillaError} Shutdown, Overloaded */
  checkRoomForWatch(): void {
    const { watchesMax } = this.parts.settings.limits;
    if (this.#isClosed) throw clientClosed('a watch', 'definite');
    if (this.#watches.size >= watchesMax) throw clientOverloaded('watches of this client', watchesMax);
  }

  /** Opens a watch whose arguments are checked. */
  watch(range: KeyRange, options: WatchOptions): KeyWatch {
    this.checkRoomForWatch();
    this.#principal?.gate?.admit({ kind: 'watch', keyspace: options.keyspace ?? 0, range });
    const { settings } = this.parts;
    const limits = { ...settings.limits, ...(this.#principal && VISITOR_WATCH_BUFFER) };
    const ended = (watch: KeyWatch): boolean => this.#watches.delete(watch);
    const hidesMachines = this.#principal?.gate !== undefined && spansMachines(options.keyspace ?? 0, range);
    const prefersOwnServer = this.#principal !== undefined;
    const watch = new KeyWatch(
      { ...this.parts, settings: { ...settings, limits }, ended, hidesMachines, prefersOwnServer },
      range,
      options,
    );
    this.#watches.add(watch);
    return watch;
  }

  /** Ends all that is open. The connections stay. */
  async close(): Promise<void> {
    this.coordination.long.close();
    await this.coordination.kept.close();
    this.#isClosed = true;
    for (const watch of this.#watches) watch.shutDown();
  }
}
