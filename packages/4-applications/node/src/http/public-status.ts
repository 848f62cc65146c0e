// What callers without a token learn of a server: counts, codes, its settings, and names from the program's code.
// A key, a value, or the text of an error that may quote one goes only to operators, through `flotilla status`.
import type { Readiness, ReadinessCheck } from '@flotilla/cluster';
import { isErrorCode } from '@flotilla/errors/internal';
import type { DeploysReport, MachinesReport, TenantsReport } from '@flotilla/kv/internal/endpoint';
import { ownHealth } from '../health/cluster-health.js';
import type { OwnReport, ServerStatus } from './host-status.js';
import { eachValue, type Permitted, permittedPart } from './permitted-fields.js';

/** Stands for a text that is withheld. */
export const WITHHELD = 'see flotilla status or the log';

/** Keeps only the error's code, if the text has one. */
function withheld(text: string): string {
  const code = text.match(/\w+/g)?.find(isErrorCode);
  return code === undefined ? WITHHELD : `${code}; ${WITHHELD}`;
}

const DEPLOYS = {
  release: {
    state: true,
    migrations: true,
    id: true,
    name: true,
    standing: true,
    calls: true,
    failures: true,
    sameBuild: true,
    reason: withheld,
    mixed: { forMs: true, files: true, isOneBuild: true },
  },
  rollout: { version: true, withdrawn: true, canaryGroups: true, blockedGroups: true },
} as const satisfies Permitted<DeploysReport>;

const TENANTS: Permitted<TenantsReport> = {
  ...DEPLOYS,
  count: true,
  bytes: true,
  unmigrated: true,
  failedCount: true,
  waitingForSpace: true,
  damagedCount: true,
  mended: true,
  setsTimers: true,
  waitsFor: true,
  isDiskLow: true,
  failed: { reason: withheld },
  damaged: { reason: withheld },
  slow: { name: true, forMs: true },
  largeGroups: { group: true, bytes: true },
  tightGroup: { group: true, neededBytes: true, freeBytes: true },
};

const MACHINES: Permitted<MachinesReport> = {
  totals: { machine: true, indexes: true, instances: true, waitingWork: true },
  indexes: { machine: true, index: true, vshardsLeft: true, instances: true, instancesLeft: true, obstacle: withheld },
  overdue: { machine: true, timers: true, lateMs: true, reason: withheld },
  outbox: { machine: true, state: true, items: true, parked: true, reason: withheld },
  pausedEffects: { isRestored: true, items: true },
  tenants: TENANTS,
  databases: eachValue<TenantsReport>(TENANTS),
  typedMachines: eachValue<DeploysReport>(DEPLOYS),
  differences: { machine: true, variants: { nodes: true, version: true } },
};

const REPORT: Permitted<OwnReport> = {
  id: true,
  name: true,
  incarnation: true,
  clusterId: true,
  addresses: true,
  labels: true,
  leaderPreference: true,
  lifecycle: true,
  lifecycleDetail: true,
  storageProblem: withheld,
  epoch: true,
  hostEpoch: true,
  metadataIndex: true,
  topologyVersion: true,
  routingVersion: true,
  replicationFactor: true,
  clusterLevel: true,
  levelHeldBackBy: true,
  movesPaused: true,
  diskBytes: true,
  replaceDeadAfterMs: true,
  cordons: { node: true, reason: true, untilMs: true },
  groups: {
    group: true,
    role: true,
    leader: true,
    term: true,
    commitIndex: true,
    appliedIndex: true,
    lag: true,
    firstIndex: true,
    lastIndex: true,
    voters: true,
    learners: true,
    vshardCount: true,
    incarnation: true,
    quiescent: true,
    stopped: withheld,
    readsTotal: true,
    catchingUp: true,
    spaceShortage: true,
    trailing: { node: true, entries: true, bytes: true },
  },
  peers: {
    id: true,
    name: true,
    addresses: true,
    state: true,
    connected: true,
    alive: true,
    quotaExceeded: true,
    roundTripMs: true,
    backlogBytes: true,
    address: true,
    error: withheld,
  },
  otherGroups: { group: true, leader: true, voters: true, learners: true, vshardCount: true },
  moves: { group: true, from: true, to: true, phase: true },
  splits: { group: true, child: true },
  splitCopies: { group: true, child: true, step: true, copiedBytes: true, totalBytes: true },
  splitRefusals: { group: true, code: true, reason: withheld },
  splitLeftovers: { group: true, code: true, reason: withheld },
  stuckReplicas: { group: true, node: true, forMs: true, retryInMs: true, error: withheld },
  probations: { node: true, reason: true, endsInMs: true },
  blockedRemovals: { node: true, reason: true },
  stalledMoves: { group: true, forMs: true, reason: withheld },
  membersWithoutSpace: { node: true, groups: true, reason: true },
  pid: true,
  version: true,
  http: true,
  dataFolder: true,
  dataFolderProblem: true,
  uptimeMs: true,
  busyMs: true,
  disk: { freeBytes: true, sizeBytes: true },
  certificate: {
    commonName: true,
    spiffeId: true,
    nodeIds: true,
    spkiPin: true,
    sha256: true,
    notBefore: true,
    notAfter: true,
    expiresInSeconds: true,
    authorityNotAfter: true,
  },
  memory: { state: true, quotas: { quota: true, used: true, limit: true } },
  backups: {
    to: true,
    everyMs: true,
    isEncrypted: true,
    keepMs: true,
    isWriter: true,
    cluster: true,
    lastGoodMs: true,
    clockMs: true,
    erasedWithinMs: true,
    failure: withheld,
    unreadable: withheld,
    damage: withheld,
    pruneFailure: withheld,
  },
  droppedBackups: { to: true, lastPointMs: true },
  machines: MACHINES,
};

/** The body of `/status`. Its problems are worded from the permitted fields alone. */
export function publicStatus(report: OwnReport): ServerStatus {
  const permitted = permittedPart(report, REPORT);
  // In every other phase, the detail is a count, or names the servers that the node waits for.
  const shown =
    report.lifecycle === 'failed' ? { ...permitted, lifecycleDetail: withheld(report.lifecycleDetail) } : permitted;
  return { ...shown, health: ownHealth({ ...shown }) };
}

/** The checks whose details Flotilla words from counts and settings, or from the public status. */
const PERMITTED_CHECKS: ReadonlySet<ReadinessCheck['name']> = new Set([
  'metadata',
  'leaders',
  'groups',
  'replicas',
  'memory',
  'folder',
  'certificate',
  'cluster',
]);

/** Readiness for `/readyz`, and for a health route of the program. */
export function publicReadiness({ ready, checks }: Readiness): Readiness {
  return { ready, checks: checks.map((check) => ({ ...check, detail: publicDetail(check) })) };
}

function publicDetail({ name, ok, detail }: ReadinessCheck): string {
  if (ok || PERMITTED_CHECKS.has(name)) return detail;
  if (name !== 'lifecycle') return withheld(detail);
  return detail.startsWith('failed') ? `failed: ${withheld(detail)}` : detail;
}
