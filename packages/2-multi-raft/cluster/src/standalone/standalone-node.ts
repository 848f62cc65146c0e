import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { notReady, shutdown, toFlotillaError, unexpectedResponse } from '@flotilla/errors/internal';
import type { NodeInfo } from '@flotilla/routing';
import type { Runtime } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { NodeStorage } from '@flotilla/storage';
import type { Transport } from '@flotilla/transport';
import { type Hello, WIRE_VERSIONS } from '@flotilla/wire/internal';
import { closeAll } from '../host/async/waits.js';
import { NO_STARTS } from '../host/catalog/known-starts.js';
import { argumentError } from '../host/errors.js';
import { CopiedFolder } from '../host/group-set/copied-folder.js';
import { HostedGroups } from '../host/group-set/hosted-groups.js';
import { HostLiveness, livenessCallbacks, livenessTiming } from '../host/peers/host-liveness.js';
import { PeerLinks } from '../host/peers/peer-links.js';
import { NO_EPOCH, type PeerNetwork } from '../host/peers/peer-network.js';
import { PeerRequests } from '../host/peers/peer-requests.js';
import { RaftLoop } from '../host/raft-loop/raft-loop.js';
import { FounderMeetings } from './founder-meetings.js';
import { LeaderRequests } from './leader-requests.js';
import { NO_INCARNATION, ownAddress, standaloneIdentity } from './members.js';
import type { NodeSetup, RunningNode } from './node-parts.js';
import { checkStandaloneOptions, type StandaloneOptions } from './standalone-options.js';

interface NodeOptions extends StandaloneOptions {
  readonly storage?: NodeStorage;
  readonly transports?: readonly Transport[];
}

/** A node whose caller decides its members and groups. RaftNode and MultiRaft add their calls to it. */
export abstract class StandaloneNode<Setup extends NodeSetup = NodeSetup> implements AsyncDisposable {
  readonly id: number;
  readonly #options: NodeOptions;
  readonly #runtime: Runtime;
  /** Members whose refusal was reported; 0 stands for all other nodes. */
  readonly #refused = new Set<number>();
  readonly #abort = new AbortController();
  #running: RunningNode<Setup> | undefined;
  #liveness: HostLiveness | undefined;
  /** Set by `start`. */
  #folder: CopiedFolder | undefined;
  #folderRefusal: FlotillaError | undefined;
  #isStarted = false;
  #stopping: Promise<void> | undefined;

  /** @param ownOptions The names of the options that only the subclass takes */
  protected constructor(options: NodeOptions, ownOptions: readonly string[]) {
    checkStandaloneOptions(options, ownOptions);
    ownAddress(options.id, options.members);
    this.id = options.id;
    this.#options = options;
    this.#runtime = options.runtime ?? systemRuntime;
  }

  /** Claims the folder and opens its log. */
  protected abstract openFolder(runtime: Runtime, stopping: AbortSignal): Promise<Setup>;

  /** Called before the node listens. */
  protected assembled?(running: RunningNode<Setup>): void;

  /** Called when the disk is full, and with undefined when it has room again. */
  protected roomChanged?(error: FlotillaError | undefined): void;

  /**
   * Listens, recovers the groups from log and snapshots, and dials the other members. Resolves when the groups run,
   * which is before their leaders are known.
   *
   * Rejects with AddressInUse, StorageCorrupt, StorageFailed, IncompatibleVersion, InvalidConfig or Shutdown.
   */
  async start(): Promise<void> {
    this.#checkNotStopped();
    if (this.#isStarted) throw argumentError('start', 'a node starts once');
    this.#isStarted = true;
    try {
      const setup = await this.openFolder(this.#runtime, this.#abort.signal);
      this.#checkNotStopped();
      const folder = this.#newCopiedFolder(setup);
      this.#folder = folder;
      const running = this.#assemble(setup);
      this.#running = running;
      this.assembled?.(running);
      this.#liveness?.start();
      await running.links.listen(setup.members.get(this.id) ?? '');
      const expected = { established: setup.replicas?.withLog ?? [], claimed: setup.claimed };
      await folder.watch(running.groups, () => running.loop.start(setup.specs, expected));
      running.linkMembers();
    } catch (error) {
      // After a stop, the error only says that the storage is closed.
      const reason = this.#stopping === undefined ? error : nodeStopped();
      await this.stop();
      throw reason;
    }
  }

  /**
   * Fails pending requests with Shutdown, waits for the write in flight and closes the connections. Then closes
   * `storage` and `transports`. Idempotent.
   */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    const { storage, transports = [] } = this.#options;
    try {
      this.#abort.abort(nodeStopped());
      this.#running?.leader.close();
      this.#liveness?.stop();
      this.#folder?.[Symbol.dispose]();
      await this.#running?.loop.stop();
      await this.#running?.links.close();
    } finally {
      await closeAll(storage === undefined ? transports : [storage, ...transports]);
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /** @throws NotReady before `start`, Shutdown after `stop` */
  protected runningParts(): RunningNode<Setup> {
    this.#checkNotStopped();
    const running = this.#running;
    if (running !== undefined && (!running.setup.isSingleGroup || running.groups.groupCount > 0)) return running;
    throw notReady('not started', { message: 'the node has not started: await start() first' });
  }

  #checkNotStopped(): void {
    if (this.#stopping !== undefined) throw nodeStopped();
  }

  // Assembly

  #newCopiedFolder({ stored }: Setup): CopiedFolder {
    return new CopiedFolder({
      runtime: this.#runtime,
      mark: this.#options.storage?.catalog.copyMark,
      starts: stored?.starts ?? NO_STARTS,
      save: async (starts) => stored?.catalog.saveStarts(starts),
      waiting: (reason) => console.warn(`flotilla: member ${this.id}: ${reason}`),
    });
  }

  #assemble(setup: Setup): RunningNode<Setup> {
    const { observer, trace, tickMs, timing, rules, limits, snapshotting } = this.#options;
    const { members, log, snapshots, stateMachine, isSingleGroup } = setup;
    const runtime = this.#runtime;
    const hostEpoch = Math.max(1, Math.floor(runtime.wallClock()));
    const requests: PeerRequests = new PeerRequests({
      runtime,
      epoch: NO_EPOCH,
      send: (node, body, signal) => links.request(node, body, signal),
    });
    const meetings = new FounderMeetings(runtime, setup.folders, isSingleGroup);
    const links = this.#newLinks(setup, hostEpoch, requests, meetings);
    const groups: HostedGroups = new HostedGroups({
      nodeId: this.id,
      runtime,
      stateMachine,
      addressOf: (node) => members.get(node),
      mayVote: (group) => meetings.mayVote(groups.set.get(group)),
      observers: observer === undefined ? [] : [observer],
      hosts: isSingleGroup
        ? undefined
        : {
            isAlive: (node) => this.#liveness?.isAlive(node) === true,
            roundTripMs: (node) => this.#liveness?.roundTripMs(node) ?? 0,
          },
      trace,
      tickMs,
      timing,
      rules,
      limits,
    });
    const leader = new LeaderRequests(runtime, groups, links, requests);
    const onFailed = (error: FlotillaError): void => {
      leader.close(error);
      this.#reportFailure(error);
    };
    const { guard } = setup;
    const peers: PeerNetwork = {
      ...links.network(),
      ...(guard && { mayHear: guard.mayHear, leaderCalls: guard.leaderCalls }),
    };
    const onRoom = (error: FlotillaError | undefined): void => this.roomChanged?.(error);
    const loop = new RaftLoop({
      machineFolders: this.#options.storage?.machineFolders,
      folderId: setup.folderId,
      groups,
      log,
      snapshots,
      peers,
      runtime,
      tickMs,
      snapshotting,
      rebuildPeers: {
        requests,
        holdersOf: (group) =>
          [...members.keys()].filter((id) => links.isConnected(id) && guard?.mayHear(id, group) !== false),
      },
      onRoom,
      onFailed,
    });
    groups.observe({
      appliedTo: (group) => this.#watchSave(setup.replicas?.established(group)),
      groupStopped: (group) => this.#reportGroupStopped(groups.set.get(group)?.refusal() as FlotillaError, setup),
    });
    if (!isSingleGroup) this.#liveness = this.#newLiveness(hostEpoch, links, loop);
    const linkMembers = (): void => {
      const others = [...members].filter(([id]) => id !== this.id);
      links.setPeers(others.map(([id, address]) => ({ id, addresses: [address] })));
    };
    return {
      setup,
      runtime,
      groups,
      leader,
      links,
      requests,
      loop,
      linkMembers,
      stopping: this.#abort.signal,
      watchSave: (save) => this.#watchSave(save),
      checkFolders: (hello) => this.#checkFolders(hello, setup),
      folderRefusal: () => this.#folderRefusal,
    };
  }

  #newLinks(setup: Setup, hostEpoch: number, requests: PeerRequests, meetings: FounderMeetings): PeerLinks {
    const { transports, members, clusterId, folders, changing, guard } = setup;
    const liveness = livenessCallbacks(() => this.#liveness);
    const greet = (node: number): void => {
      changing?.connected(node);
      guard?.connected(node);
    };
    const links: PeerLinks = new PeerLinks({
      runtime: this.#runtime,
      transports,
      directory: (node) => memberInfo(node, members.get(node)),
      identity: () => {
        guard?.forgetFolders();
        return {
          ...standaloneIdentity(this.id, members, hostEpoch),
          clusterId: clusterId(),
          folders: folders?.forHello,
          starts: this.#folder?.starts.forHello(this.id),
        };
      },
      fetchTopology:
        changing &&
        ((request, hello) =>
          changing.askStranger(hello.nodeId, async (body, signal) => {
            // It may belong to another group with the same founders.
            this.#checkFolders(hello, setup);
            return request(body, signal);
          })),
      checkMember: (hello) => {
        this.#checkFolders(hello, setup);
        this.#folder?.check(this.id, hello);
      },
      checkStranger: (hello) => {
        // The only founder of a group that has grown does not know the others once it has lost its folder.
        const own = hello.folders?.get(this.id);
        if (own !== undefined && own !== setup.folderId) this.#checkFolders(hello, setup);
      },
      onEvent: (event) => {
        if (event.name !== 'peer.refused') return;
        // A member that replaces another at the same address also gets the dials for the old one.
        const isReplacing = [...members.values()].filter((address) => address === members.get(event.peer)).length > 1;
        if (!isReplacing) this.#reportRefusal(event.peer, members.has(event.peer), event.error);
      },
      serve: (from, body, signal) => requests.serve(from, body, signal),
      ...liveness,
      connected: (node, theirEpoch) => {
        liveness.connected(node, theirEpoch);
        meetings.connected(node);
        this.#folder?.starts.remember(links.helloOf(node));
        greet(node);
      },
      reconnected: greet,
      broken: (node, why) => {
        liveness.broken(node, why);
        guard?.forgetFolders();
      },
      client: (connection) =>
        connection.destroy(unexpectedResponse('raft node', 'this node serves Raft groups only, not clients')),
    });
    return links;
  }

  /** Without a group 0, liveness only informs the groups, so that idle ones can quiesce. */
  #newLiveness(hostEpoch: number, links: PeerLinks, loop: RaftLoop): HostLiveness {
    const { groups } = loop;
    const { tickMs, timing } = groups.set.defaults;
    return new HostLiveness({
      runtime: this.#runtime,
      links,
      timing: livenessTiming(timing.heartbeatTicks * tickMs, timing.electionTicks * tickMs),
      payload: () => ({ hostEpoch, clusterEpoch: 0, topologyVersion: 0, routingVersion: 0 }),
      isSilent: () => loop.isSilent || loop.failure !== undefined,
      changed: (node, state) => groups.hostChanged(node, state),
      delayed: (node) => groups.hostDelayed(node),
    });
  }

  #checkFolders({ nodeId, folders: theirs }: Hello, { folders, isSingleGroup }: Setup): void {
    try {
      if (theirs !== undefined) this.#watchSave(folders?.check(nodeId, theirs, isSingleGroup));
    } catch (error) {
      if (isFlotillaError(error, 'UnknownIncarnation') && error.details.node === this.id) {
        // A single group reports its own stop.
        if (this.#folderRefusal === undefined && !isSingleGroup)
          void Promise.resolve().then(() => this.#reportFailure(error));
        this.#folderRefusal = error;
        for (const group of this.#running?.groups.set.all() ?? []) group.fail(error);
      }
      throw error;
    }
  }

  // Failures

  /** A failure is never silent: without `onFailed`, it goes to the console. */
  #reportFailure(error: FlotillaError): void {
    const { onFailed } = this.#options;
    if (onFailed === undefined) console.error(`flotilla: member ${this.id} failed:`, error);
    else onFailed(error);
  }

  /** A catalog that cannot be saved is a failed disk, as for the log. */
  #watchSave(save: Promise<void> | undefined): void {
    save?.catch((error: unknown) => {
      if (this.#stopping === undefined) this.#reportFailure(toFlotillaError(error));
    });
  }

  #reportGroupStopped(error: FlotillaError, { isSingleGroup }: Setup): void {
    if (isSingleGroup) {
      // Outside of the loop's turn, since the program may stop the node.
      void Promise.resolve().then(() => this.#reportFailure(error));
    } else if (this.#options.observer?.groupStopped === undefined && this.#folderRefusal === undefined) {
      console.error(`flotilla: a group of member ${this.id} failed:`, error);
    }
  }

  /** Refused nodes dial again and again, so each member is reported once. */
  #reportRefusal(peer: number, isMember: boolean, error: string): void {
    const key = isMember ? peer : 0;
    if (this.#refused.has(key) || this.#stopping !== undefined) return;
    this.#refused.add(key);
    console.warn(
      `flotilla: member ${this.id} refuses member ${peer}; compare their members, clusterId and folder: ${error}`,
    );
  }
}

function memberInfo(id: number, address: string | undefined): NodeInfo | undefined {
  if (address === undefined) return undefined;
  return {
    id,
    name: undefined,
    addresses: [address],
    state: 'active',
    incarnation: NO_INCARNATION,
    voter: true,
    versions: WIRE_VERSIONS,
    spkiPins: [],
  };
}

function nodeStopped(): FlotillaError<'Shutdown'> {
  return shutdown('the node was stopped', { outcome: 'definite' });
}
