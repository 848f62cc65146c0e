import type { GroupSummary, NodeAnswer, NodeReport, PeerReport } from '@flotilla/client';
import { reasonOf } from '@flotilla/errors/internal';
import type { MachinesReport } from '@flotilla/kv/internal/endpoint';
import { FILL, METADATA_GROUP } from '@flotilla/routing/internal';
import type { CertificateStatus } from '../certificates/certificate-reloader.js';
import type { MemoryStatus } from '../server/data-memory.js';
import type { DiskStatus } from '../server/folder-watch.js';
import { currentNodes, latestReport, reportsOf } from './known-nodes.js';
import { groupList, type Problem, problem } from './problem.js';
import type { ProblemKind } from './problem-kinds.js';
import { connectingProblems, unheardPeers } from './unheard-peers.js';

const DAY_SECONDS = 86_400;
const CERTIFICATE_WARNING_SECONDS = 30 * DAY_SECONDS;
/** As in the alert that deploy/monitoring has. */
const DISK_FREE_SHARE_MIN = 0.1;

type NameOf = (node: number) => string;

/** Nodes that cannot be reached, that do not work, or that run out of something. */
export function nodeProblems(
  answers: readonly NodeAnswer[],
  groups: readonly GroupSummary[],
  nameOf: NameOf,
): readonly Problem[] {
  const current = currentNodes(answers);
  const reports = reportsOf(current);
  const silent = current.filter((answer) => !answer.reachable);
  const voters = new Set(groups.flatMap((group) => group.voters));
  // Pages come and go, and an id may be reserved for a server that was never started.
  const members = (latestReport(reports)?.peers ?? []).filter(
    ({ id, state, addresses }) => state !== 'decommissioned' && (addresses.length > 0 || voters.has(id)),
  );
  const problems = [
    ...connectingProblems(reports, nameOf),
    ...silent.map((answer) => silence(answer, nameOf)),
    ...members
      .filter(({ id }) => !silent.some((answer) => answer.id === id))
      .flatMap((peer) => seenByOthers(peer, reports, nameOf)),
    ...reports.flatMap((report) => ownProblems(report, report.id === 0 ? nameOfStarting(report) : nameOf(report.id))),
  ];
  const held = new Set(groups.flatMap((group) => [...group.voters, ...group.learners]));
  const empty = [...members, ...reports].map(({ id }) => id).filter((id) => id !== 0 && held.size > 0 && !held.has(id));
  return [...twoClusters(reports), ...withReplacedNodes(problems, new Set(empty)), ...cordonProblems(reports, nameOf)];
}

/** A server that is down or cannot write takes nothing from the cluster once others have all its replicas. */
function withReplacedNodes(problems: readonly Problem[], empty: ReadonlySet<number>): Problem[] {
  const isFailure = ({ kind }: Problem): boolean => kind === 'node_unreachable' || kind === 'storage';
  return problems.map((found) => {
    const [node = 0] = found.nodes;
    if (!empty.has(node) || !isFailure(found)) return found;
    const advice = `No group needs it. Mend it, or run "flotilla members remove ${node}"`;
    return problem('node_replaced', `${found.message}. ${advice}`, { nodes: found.nodes, groups: found.groups });
  });
}

const SLOWNESS: Readonly<Record<string, string>> = {
  'slow-disk': 'its disk is far slower than those of the others',
  freezes: 'its process freezes again and again',
};

function cordonProblems(reports: readonly NodeReport[], nameOf: NameOf): Problem[] {
  return (latestReport(reports)?.cordons ?? []).map(({ node, reason, untilMs }) => {
    const about = { nodes: [node] };
    if (untilMs !== undefined) {
      const end = new Date(untilMs).toISOString();
      return problem(
        'node_cordoned',
        `${nameOf(node)} is cordoned: it gets no leaders, and is not replaced, until ${end}`,
        about,
      );
    }
    if (reason === 'operator')
      return problem(
        'node_cordoned',
        `${nameOf(node)} is cordoned, and gets no leaders until "flotilla members uncordon ${node}"`,
        about,
      );
    return problem(
      'node_slow',
      `${nameOf(node)} gets no leaders until it has recovered: ${SLOWNESS[reason] ?? reason}`,
      about,
    );
  });
}

function nameOfStarting({ name, addresses }: NodeReport): string {
  return name || (addresses[0] ?? 'a new node');
}

function twoClusters(reports: readonly NodeReport[]): readonly Problem[] {
  const clusters = Map.groupBy(
    reports.filter(({ clusterId }) => clusterId !== null),
    ({ clusterId }) => clusterId,
  );
  if (clusters.size < 2) return [];
  const lists = [...clusters].map(([id, some]) => `${id} at ${some.map(({ addresses }) => addresses[0]).join(', ')}`);
  return [problem('two_clusters', `these servers belong to different clusters: ${lists.join('; ')}`)];
}

function silence({ id, endpoint, error }: Extract<NodeAnswer, { readonly reachable: false }>, nameOf: NameOf): Problem {
  const reason = reasonOf(error);
  if (id !== 0) return problem('node_unreachable', `${nameOf(id)}: ${reason}`, { nodes: [id] });
  return problem('endpoint', reason.includes(endpoint) ? reason : `${endpoint}: ${reason}`);
}

/** A member's problems, as its peers report them. */
function seenByOthers({ id, quotaExceeded }: PeerReport, reports: readonly NodeReport[], nameOf: NameOf): Problem[] {
  const cutOff = reports
    .filter(({ peers }) => peers.some((peer) => peer.id === id && !(peer.alive ?? peer.connected)))
    .filter((report) => !unheardPeers(report).includes(id));
  const from = cutOff.map((report) => nameOf(report.id)).join(', ');
  const about = { nodes: [id] };
  if (cutOff.length > 0) return [problem('node_unreachable', `${nameOf(id)} cannot be reached from ${from}`, about)];
  if (quotaExceeded !== true || reports.some((report) => report.id === id)) return [];
  return [problem('quota_exceeded', `${nameOf(id)}: memory quota EXCEEDED: its groups take only deletes`, about)];
}

/** A node's problems, as it reports them itself. */
function ownProblems(report: NodeReport, name: string): readonly Problem[] {
  const problems: Problem[] = [];
  const add = (kind: ProblemKind, text: string, groups: readonly number[] = []): void => {
    problems.push(problem(kind, `${name}: ${text}`, { nodes: [report.id], groups }));
  };
  const { lifecycle, lifecycleDetail } = report;
  if (lifecycle !== 'ready')
    add('node_not_ready', lifecycleDetail === '' ? lifecycle : `${lifecycle}: ${lifecycleDetail}`);
  for (const text of [report.storageProblem, report['dataFolderProblem']]) {
    if (typeof text === 'string') add('storage', text);
  }
  const stopped = report.groups.filter((group) => typeof group.stopped === 'string');
  if (stopped[0] !== undefined) {
    const ids = stopped.map(({ group }) => group);
    add('replica_stopped', `an error stopped its replica of ${groupList(ids)}: ${stopped[0].stopped}`, ids);
  }
  const stuck = report.groups.filter((group) => group.stuck === true).map(({ group }) => group);
  if (stuck.length > 0)
    add('machine_stuck', `its state machine of ${groupList(stuck)} does not return from apply or query`, stuck);
  const { state, quotas: [use] = [] } = (report['memory'] ?? {}) as Partial<MemoryStatus>;
  if (use !== undefined && state === 'exceeded')
    add('quota_exceeded', `${use.quota} quota EXCEEDED: its groups take only deletes`);
  if (use !== undefined && state === 'low')
    add('quota_low', `${Math.round((100 * use.used) / use.limit)} % of ${use.quota} quota`);
  const [lowDisk, transfers] = [lowDiskText(report), spaceForTransfers(report)];
  if (lowDisk !== undefined || transfers !== undefined)
    add('disk_low', [lowDisk ?? [], transfers?.text ?? []].flat().join('; '), transfers?.groups);
  const certificate = (report['certificate'] ?? {}) as Partial<CertificateStatus>;
  const { expiresInSeconds: seconds = Infinity, notBefore = '', notAfter = '', spiffeId } = certificate;
  // An SVID lasts about an hour, and is renewed by itself.
  const lastQuarterSeconds = spiffeId === undefined ? Infinity : (Date.parse(notAfter) - Date.parse(notBefore)) / 4_000;
  if (seconds <= 0) add('certificate_expired', 'certificate EXPIRED');
  else if (seconds <= Math.min(CERTIFICATE_WARNING_SECONDS, lastQuarterSeconds))
    add('certificate', `certificate expires in ${timeLeft(seconds)}`);
  return problems;
}

/** Undefined if the disk has room, or if the server does not measure it. */
function lowDiskText({ diskBytes = 0, disk, machines }: NodeReport): string | undefined {
  if ((machines as MachinesReport | undefined)?.tenants?.isDiskLow === true)
    return 'its disk has no space for tenants to grow';
  const { freeBytes, sizeBytes } = (disk ?? {}) as Partial<DiskStatus>;
  if (freeBytes === undefined || sizeBytes === undefined) return undefined;
  const takesNoReplicas = diskBytes > FILL.required * (diskBytes + freeBytes);
  if (!takesNoReplicas && freeBytes >= DISK_FREE_SHARE_MIN * sizeBytes) return undefined;
  const percent = Math.floor((100 * freeBytes) / sizeBytes);
  const left = `${Math.floor(freeBytes / 2 ** 20)} MiB (${percent} %) of its disk are left`;
  return takesNoReplicas ? `${left}, so it has no space for repairs` : left;
}

/** The groups whose snapshots have found no space on a node, or else one whose snapshot soon would not. */
function spaceForTransfers({ groups, machines }: NodeReport): { text: string; groups: number[] } | undefined {
  const refused = groups.filter(({ spaceShortage }) => typeof spaceShortage === 'string');
  if (refused[0] !== undefined) {
    const ids = refused.map(({ group }) => group);
    const text = `the transfer of ${groupList(ids)} waits for a larger disk: ${refused[0].spaceShortage}`;
    return { text, groups: ids };
  }
  const tight = (machines as MachinesReport | undefined)?.tenants?.tightGroup;
  if (tight === undefined) return undefined;
  const [needed, free] = [tight.neededBytes, tight.freeBytes].map((bytes) => Math.round(bytes / 2 ** 20));
  const text = `if it falls behind in group ${tight.group}, it needs up to ${needed} MiB to catch up, and ${free} MiB are free`;
  return { text, groups: [tight.group] };
}

function timeLeft(seconds: number): string {
  return seconds < 3_600 ? `${Math.ceil(seconds / 60)} min` : `${Math.ceil(seconds / DAY_SECONDS)} d`;
}

/** The release that a server runs; undefined for a node that is not a server. */
export function releaseOf({ version }: NodeReport): string | undefined {
  return typeof version === 'string' ? version : undefined;
}

/** Servers that run an earlier release than others, and nodes that keep the cluster from its next level. */
export function releaseProblems(reports: readonly NodeReport[], nameOf: (node: number) => string): readonly Problem[] {
  const byRelease = Map.groupBy(reports, (report) => releaseOf(report) ?? '');
  byRelease.delete('');
  const [newest, ...earlier] = [...byRelease.keys()].sort(new Intl.Collator('en', { numeric: true }).compare).reverse();
  const problems = earlier.map((release) => {
    const nodes = (byRelease.get(release) ?? []).map(({ id }) => id);
    const message = `release ${release}, earlier than ${newest}, still runs on ${nodes.map(nameOf).join(', ')}`;
    return problem('release', message, { nodes });
  });
  const leader = reports.find(({ groups }) =>
    groups.some(({ group, role }) => group === METADATA_GROUP && role === 'leader'),
  );
  const { clusterLevel, levelHeldBackBy: nodes = [] } = leader ?? {};
  if (nodes.every((node) => problems.some((known) => known.nodes.includes(node)))) return problems;
  const names = nodes.map(nameOf).join(', ');
  const message = `cluster level ${clusterLevel}, held back by ${names}: offline, or running an earlier release`;
  return [...problems, problem('release', message, { nodes })];
}
