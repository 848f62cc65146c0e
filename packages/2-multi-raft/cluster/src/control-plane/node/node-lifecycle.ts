import { toHex } from '@flotilla/bytes/internal';
import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { notReady, removedFromCluster, toFlotillaError } from '@flotilla/errors/internal';
import { METADATA_GROUP, type NodeMemory, nodesInState } from '@flotilla/routing/internal';
import type { Runtime } from '@flotilla/runtime';
import type { LogEngine } from '@flotilla/storage';
import type { Connection } from '@flotilla/transport';
import { INCARNATION_BYTES, SERVING_LEVEL } from '@flotilla/wire/internal';
import type { HeldGroup } from '../../host/catalog/host-catalog.js';
import { NO_STARTS, withStart } from '../../host/catalog/known-starts.js';
import { nodeStops } from '../../host/errors.js';
import { CopiedFolder } from '../../host/group-set/copied-folder.js';
import { Observers } from '../../host/group-set/observers.js';
import { validateLevel } from '../../host/peers/hello-validation.js';
import { livenessCallbacks } from '../../host/peers/host-liveness.js';
import type { PeerLinksOptions } from '../../host/peers/peer-links-options.js';
import { PeerLinks } from '../../host/peers/peer-links.js';
import { PeerRequests, type SendRequest } from '../../host/peers/peer-requests.js';
import { ClusterBootstrap, memberCount, type Membership } from '../bootstrap/cluster-bootstrap.js';
import { FIRST_REPLICAS, isBeingFounded } from '../metadata/being-founded.js';
import { FORWARD_JOIN, JOIN } from '../bootstrap/join-request.js';
import { checkLoneCopy } from '../bootstrap/lone-copy.js';
import type { NodeCatalog, NodeRecord } from '../bootstrap/node-catalog.js';
import { RivalClusters } from '../bootstrap/rival-clusters.js';
import { isSharedDisk } from '../bootstrap/shared-disk.js';
import { Seeds } from '../bootstrap/seeds.js';
import type { CheckedClusterConfig } from '../config/cluster-config.js';
import { ClusterEpoch } from '../control/cluster-epoch.js';
import { METADATA_PULL } from '../control/member-requests.js';
import type { ClusterEvent, ClusterEventName } from '../events/cluster-event.js';
import { Lifecycle, lifecycleDetail } from '../events/lifecycle.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { MetadataView } from '../metadata/metadata-view.js';
import { isBelowServingLevel, LEVEL_RISE } from '../metadata/serving-gate.js';
import { ClientTraffic } from '../rebalancer/own-load.js';
import { ClusterMember } from './cluster-member.js';
import type { ResolvedNodeOptions } from './node-options.js';

/** Timeout for fetching the metadata from an unknown peer (ms). */
const PULL_TIMEOUT_MS = 1_000;

/** Runs a node from startup through membership to shutdown. */
export class NodeLifecycle extends Lifecycle {
  /** 0 until the node has an id. */
  nodeId: number;
  /** Undefined until the node belongs to a cluster, as is `member`. */
  clusterId: string | undefined;
  member: ClusterMember | undefined;
  /** The addresses that this node listens on, canonical and with resolved ports. */
  listening: readonly string[] = [];
  /** The advertised addresses. */
  addresses: readonly string[] = [];
  readonly traffic: ClientTraffic = new ClientTraffic();
  measureMemory: (() => NodeMemory) | undefined;
  readonly #options: ResolvedNodeOptions;
  readonly config: CheckedClusterConfig;
  readonly runtime: Runtime;
  readonly #catalog: NodeCatalog;
  readonly #record: NodeRecord;
  readonly incarnation: string;
  readonly hostEpoch: number;
  readonly view: MetadataView;
  readonly epoch: ClusterEpoch;
  readonly links: PeerLinks;
  readonly requests: PeerRequests;
  readonly observers: Observers;
  readonly folder: CopiedFolder;
  readonly eventCounts: Map<ClusterEventName, number> = new Map();
  readonly #abort = new AbortController();
  /** The id of the cluster that this node is about to found. */
  #foundingId: string | undefined;
  #log: LogEngine | undefined;
  #knownSeeds: Seeds | undefined;
  #acceptClient: ((connection: Connection) => void) | undefined;
  #checkClient: PeerLinksOptions['checkClient'];
  #greeting: PeerLinksOptions['greeting'];
  #stopping: Promise<void> | undefined;

  constructor(options: ResolvedNodeOptions, config: CheckedClusterConfig, catalog: NodeCatalog, record: NodeRecord) {
    super();
    const { runtime } = options;
    this.#options = options;
    this.observers = new Observers(options.observers ?? []);
    this.config = config;
    this.runtime = runtime;
    this.#catalog = catalog;
    this.#record = record;
    this.incarnation = record.incarnation ?? toHex(runtime.randomBytes(INCARNATION_BYTES));
    this.hostEpoch = record.hostEpoch + 1;
    this.nodeId = record.nodeId;
    this.view = new MetadataView(record.metadata);
    // Clients follow the latest incarnation that they see, so a node must not show one that may never serve.
    this.clusterId = this.#mayHaveRivals ? undefined : record.clusterId;
    this.epoch = new ClusterEpoch({
      initial: Math.max(record.clusterEpoch, record.metadata.epoch),
      save: (epoch) => this.#saveEpoch(epoch),
      onEvent: this.#emit,
    });
    this.folder = new CopiedFolder({
      runtime,
      mark: options.catalog.copyMark,
      // Pages come and go, and never vote.
      starts: config.voter ? withStart(record, runtime.wallClock()) : NO_STARTS,
      save: (changed) => catalog.saveStarts(changed),
      waiting: (reason) => this.#emit({ name: 'storage.copied', reason }),
    });
    this.links = this.#newLinks();
    this.view.watch((state, previous) => {
      if (refusalCount(state) > refusalCount(previous)) this.links.closeRevoked();
    });
    this.requests = new PeerRequests({
      runtime,
      epoch: this.epoch,
      send: (node, body, signal) => this.links.request(node, body, signal),
      onEvent: this.#emit,
    });
    for (const kind of [JOIN, FORWARD_JOIN]) this.requests.handle(kind, () => Promise.reject(this.#notMember()));
    this.watch((state) =>
      this.#emit({ name: 'lifecycle.changed', phase: state.phase, detail: lifecycleDetail(state) }),
    );
  }

  /** Sets the handler for client connections. Without one they are refused. */
  serveClients(
    accept: (connection: Connection) => void,
    greeting: PeerLinksOptions['greeting'],
    check: PeerLinksOptions['checkClient'],
  ): void {
    this.#checkClient = check;
    this.#acceptClient = accept;
    this.#greeting = greeting;
  }

  /** Opens storage and listeners. @throws AddressInUse, StorageFailed, InvalidConfig */
  async open(): Promise<void> {
    await this.#catalog.saveStart(this.incarnation, this.hostEpoch, this.folder.starts.record);
    this.#log = await this.#options.log(0);
    const listening: string[] = [];
    for (const address of this.config.listen) listening.push(await this.links.listen(address));
    this.listening = listening;
    this.addresses = this.config.advertise ?? this.links.dialable;
  }

  // Becoming a member

  /** Restarts from the catalog, founds a cluster or joins one. Never rejects: an error becomes the node's failure. */
  async run(): Promise<void> {
    try {
      // The catalog takes precedence over flags and seeds.
      const { clusterId } = this.#record;
      if (clusterId === undefined) await this.#saveMembership(await this.#newBootstrap().enter());
      else if (this.#mayHaveRivals) await this.#restartWithoutRivals(clusterId);
      else await this.#restart();
    } catch (error) {
      if (this.#stopping === undefined) this.fail(toFlotillaError(error));
    } finally {
      this.#foundingId = undefined;
    }
  }

  async #restart(): Promise<void> {
    this.to({ phase: 'restarting' });
    if (this.view.state.topology.nodes.get(this.nodeId)?.state === 'decommissioned')
      throw removedFromCluster(this.nodeId);
    validateLevel(this.config.maxClusterLevel, this.nodeId, this.view.state.level);
    const isOnlyVoter = this.view.state.routing.groups.get(METADATA_GROUP)?.voters.join() === `${this.nodeId}`;
    if (isOnlyVoter && this.folder.isCopy) await this.#checkLoneCopy();
    await this.#becomeMember(this.#record.groups);
  }

  #checkLoneCopy(): Promise<void> {
    const { runtime, clusterId, view, folder } = this;
    const waiting = (silent: string): void => {
      const reason = `this data folder is a copy, and its cluster may have grown since. Start ${silent}. ${folder.ifGoneForGood}`;
      this.to({ phase: 'bootstrapping', waitingFor: reason });
      this.#emit({ name: 'storage.copied', reason });
    };
    const { signal } = this.#abort;
    return checkLoneCopy({ runtime, seeds: this.#seeds, clusterId, topology: view.state.topology, waiting, signal });
  }

  /** Whether this node was restored or recovered, is still alone, and has seeds that may have been too. */
  get #mayHaveRivals(): boolean {
    const isAlone = this.view.state.topology.nodes.size === 1;
    return this.#record.recovery !== undefined && isAlone && this.config.seeds.length > 0;
  }

  /** Why this node hides its cluster; undefined if it does not. */
  get #unavailable(): string | undefined {
    if (this.clusterId !== undefined || this.#record.clusterId === undefined) return undefined;
    return lifecycleDetail(this.state) || 'this node is asking its seeds for other clusters';
  }

  async #restartWithoutRivals(clusterId: string): Promise<void> {
    const { runtime } = this.#options;
    const { signal } = this.#abort;
    const rivals = new RivalClusters({
      runtime,
      seeds: this.#seeds,
      self: { clusterId, incarnation: this.incarnation, addresses: this.addresses },
      replaces: this.#record.recovery?.replaces,
      signal,
    });
    await rivals.untilNone((reason) => {
      this.to({ phase: 'bootstrapping', waitingFor: reason });
      this.#emit({ name: 'founding.waiting', reason });
    });
    this.clusterId = clusterId;
    await this.#restart();
    rivals
      .watch(() => this.#mayHaveRivals)
      .catch(async (error: unknown) => {
        if (!signal.aborted) await this.stopAfter(toFlotillaError(error));
      });
  }

  /** All steps of a start share the seeds, so that none has to find out again which are slow. Use it after `open`. */
  get #seeds(): Seeds {
    const { runtime, links, config, incarnation } = this;
    // `config.listen` differs from `listening` if it has the port 0.
    const own = [...this.addresses, ...this.listening, ...config.listen];
    const { signal } = this.#abort;
    return (this.#knownSeeds ??= new Seeds({ runtime, links, seeds: config.seeds, own, incarnation, signal }));
  }

  #newBootstrap(): ClusterBootstrap {
    const { runtime, spkiPin, catalog } = this.#options;
    return new ClusterBootstrap({
      runtime,
      hasSharedDisk: isSharedDisk(catalog),
      config: this.config,
      incarnation: this.incarnation,
      addresses: this.addresses,
      seeds: this.#seeds,
      spkiPins: spkiPin === undefined ? [] : [toHex(spkiPin)],
      lifecycle: this,
      links: this.links,
      requests: this.requests,
      claim: (clusterId) => {
        this.#foundingId = clusterId;
      },
      onEvent: this.#emit,
      signal: this.#abort.signal,
    });
  }

  /** Records the membership in one transaction, before any group writes to the log. */
  async #saveMembership({ nodeId, metadata, groups }: Membership): Promise<void> {
    const clusterId = metadata.clusterId ?? '';
    const clusterEpoch = Math.max(metadata.epoch, this.epoch.current());
    await this.#catalog.saveMembership({ clusterId, nodeId, clusterEpoch, groups, metadata });
    this.nodeId = nodeId;
    this.clusterId = clusterId;
    if (metadata.index === 0) this.#emit({ name: 'founding.founded', clusterId, forced: this.config.forceBootstrap });
    this.epoch.observe(metadata.epoch);
    this.view.begin(metadata);
    await this.#becomeMember(groups);
  }

  async #becomeMember(held: readonly HeldGroup[]): Promise<void> {
    this.#abort.signal.throwIfAborted();
    const log = this.#log;
    if (log === undefined) throw this.#notMember();
    const member = new ClusterMember({
      ...this.#options,
      config: this.config,
      nodeId: this.nodeId,
      incarnation: this.incarnation,
      hostEpoch: this.hostEpoch,
      addresses: this.addresses,
      isRestart: this.#record.clusterId !== undefined,
      view: this.view,
      epoch: this.epoch,
      links: this.links,
      requests: this.requests,
      catalog: this.#catalog,
      held,
      log,
      observers: this.observers,
      traffic: this.traffic,
      memory: () => this.measureMemory?.(),
      onEvent: this.#emit,
      surveySeeds: () => this.#seeds.survey(),
      ready: () => {
        if (isBelowServingLevel(this.view.state)) this.to({ phase: 'bootstrapping', waitingFor: LEVEL_RISE });
        else if (isBeingFounded(this.view.state)) this.to({ phase: 'bootstrapping', waitingFor: FIRST_REPLICAS });
        else this.to({ phase: 'ready', nodes: memberCount(this.view.state) });
      },
      failed: (error) => void this.stopAfter(error),
    });
    this.member = member;
    await this.folder.watch(member.data.groups, () => member.start());
  }

  /** Stops the groups after a fatal error. The status stays readable. */
  async stopAfter(error: FlotillaError): Promise<void> {
    this.fail(error);
    // `stop` reports errors of the shutdown.
    await Promise.allSettled([this.member?.stop()]);
    await Promise.allSettled([this.links.close()]);
  }

  async #saveEpoch(epoch: number): Promise<void> {
    try {
      await this.#catalog.saveClusterEpoch(epoch);
    } catch (error) {
      if (isFlotillaError(error, 'StorageFailed') && this.#stopping === undefined) void this.stopAfter(error);
      throw error;
    }
  }

  // Links

  #newLinks(): PeerLinks {
    return new PeerLinks({
      runtime: this.#options.runtime,
      transports: this.#options.transports,
      directory: (id) => {
        const { topology, spiffeIds } = this.view.state;
        const node = topology.nodes.get(id);
        return node && { ...node, spiffeIds: spiffeIds.get(id) };
      },
      identity: () => ({
        clusterId: this.clusterId,
        foundingId: this.#foundingId,
        unavailable: this.#unavailable,
        nodeId: this.nodeId,
        incarnation: this.incarnation,
        clusterEpoch: this.epoch.current(),
        hostEpoch: this.hostEpoch,
        addresses: this.addresses,
        levelMax: this.config.maxClusterLevel,
        clusterLevel: Math.max(this.view.state.level, SERVING_LEVEL),
        starts: this.folder.starts.forHello(this.nodeId),
      }),
      checkMember: (hello) => this.folder.check(this.nodeId, hello),
      serve: (from, body, signal) => this.requests.serve(from, body, signal),
      ...livenessCallbacks(() => this.member?.liveness),
      fetchTopology: (request) => this.#pullMetadata(request),
      client: (connection) => this.#onClient(connection),
      checkClient: (remote, hello) => this.#checkClient?.(remote, hello),
      greeting: (remote, hello) => this.#greeting?.(remote, hello),
      epochSeen: (epoch) => this.epoch.observe(epoch),
      connected: (node, hostEpoch) => {
        this.folder.starts.remember(this.links.helloOf(node));
        this.member?.peerConnected(node, hostEpoch);
      },
      reconnected: (node) => this.member?.control.peerConnected(node),
      isRevoked: (pin) => this.view.state.access.certificates.has(pin),
      evicted: (error) => void this.stopAfter(error),
      onEvent: this.#emit,
    });
  }

  /** Fetches the metadata from an unknown peer, which must have joined after this node's last update. */
  async #pullMetadata(request: SendRequest): Promise<void> {
    const wait = { timeoutMs: PULL_TIMEOUT_MS, signal: this.#abort.signal };
    const state = await this.requests.ask(request, 'a node that is not known here', METADATA_PULL, undefined, wait);
    if (state.clusterId === this.clusterId) this.view.offer(state);
  }

  #onClient(connection: Connection): void {
    if (this.#acceptClient !== undefined) this.#acceptClient(connection);
    else connection.destroy(this.#notMember());
  }

  /** Passes on an event of a layer above the cluster. */
  report(event: ClusterEvent): void {
    this.#emit(event);
  }

  readonly #emit = (event: ClusterEvent): void => {
    this.eventCounts.set(event.name, (this.eventCounts.get(event.name) ?? 0) + 1);
    const { onEvent, observers = [] } = this.#options;
    onEvent?.(event);
    // A failure is never silent.
    if (event.name === 'group.stopped' && onEvent === undefined && !observers.some((each) => 'groupStopped' in each))
      console.error(`flotilla: group ${event.group} stopped on node ${this.nodeId}: ${event.error}`);
  };

  // Shutdown

  /**
   * Stops loops, links and listeners, then closes engines, catalog and transports. Pending calls fail with Shutdown.
   * Idempotent.
   */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    this.to({ phase: 'stopping' });
    this.#abort.abort(nodeStops());
    this.folder[Symbol.dispose]();
    await runAll([
      async () => this.member?.stop(),
      () => this.links.close(),
      () => this.#catalog.settled(),
      () => this.#options.close(this.#log),
    ]);
  }

  /** The node as member. @throws NotReady, Shutdown */
  requireMember(): ClusterMember {
    const refusal = this.refusal();
    if (refusal !== undefined || this.member === undefined) throw refusal ?? this.#notMember();
    return this.member;
  }

  /** The error for calls that need the node's groups; undefined while the node is a running member. */
  refusal(): FlotillaError | undefined {
    if (this.#stopping !== undefined) return nodeStops();
    return this.member === undefined ? this.#notMember() : undefined;
  }

  /** The node as member of a cluster that takes writes. @throws NotReady, Shutdown */
  requireWriter(): ClusterMember {
    const refusal = this.writeRefusal();
    if (refusal !== undefined) throw refusal;
    return this.requireMember();
  }

  /** Like `refusal`, for reads, which also wait for the cluster's level. */
  readRefusal(): FlotillaError | undefined {
    return this.refusal() ?? (isBelowServingLevel(this.view.state) ? notReady(LEVEL_RISE) : undefined);
  }

  /** Like `readRefusal`, for writes, which also wait for the first replicas of a new cluster. */
  writeRefusal(): FlotillaError | undefined {
    if (this.state.phase === 'ready') return undefined;
    return this.readRefusal() ?? (isBeingFounded(this.view.state) ? notReady(FIRST_REPLICAS) : undefined);
  }

  #notMember(): FlotillaError {
    return notReady(`this node does not serve yet: it is ${this.state.phase}`);
  }
}

/** Counts the reasons to refuse a certificate: revoked keys, and removed nodes that it may be bound to. */
function refusalCount({ access, topology }: MetadataState): number {
  return access.certificates.size + nodesInState(topology, 'decommissioned').length;
}

/** Runs all steps in order, then throws the first error. */
async function runAll(steps: readonly (() => Promise<void>)[]): Promise<void> {
  let failed: { readonly reason: unknown } | undefined;
  for (const step of steps) {
    try {
      await step();
    } catch (reason) {
      failed ??= { reason };
    }
  }
  if (failed !== undefined) throw failed.reason;
}
