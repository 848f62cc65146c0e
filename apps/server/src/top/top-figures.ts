import { sum } from '@flotilla/bytes/internal';
import type { FlotillaClient, GroupSummary, MoveReport, NodeAnswer, NodeReport, StoreReport } from '@flotilla/client';
import { groupsOf } from '@flotilla/client/internal';
import {
  type ClusterHealth,
  clusterHealth,
  currentNodes,
  idOf,
  nodeNames,
  reportsOf,
  splitsUnderWay,
  type SplitUnderWay,
  tenantTotals,
} from '@flotilla/node/internal/health';
import { METADATA_GROUP } from '@flotilla/routing';
import { SHORT_WAIT_MS } from '../cli/connection.js';
import { movesOf, newestReport } from '../moves/moves.js';

/** The reports of all nodes at one moment. Their counters only grow, so rates need two samples. */
export interface TopSample {
  readonly atMs: number;
  readonly answers: readonly NodeAnswer[];
  /** By node id. */
  readonly stores: ReadonlyMap<number, readonly StoreReport[]>;
}

/** Asks all nodes. Needs no leader, and no node has to answer. */
export async function takeSample(admin: FlotillaClient['admin']): Promise<TopSample> {
  const atMs = performance.now();
  const answers = await admin.statuses();
  const asked = answers
    .filter((answer) => answer.reachable)
    .map(
      async ({ endpoint, report }) =>
        [report.id, await admin.stores(endpoint, { timeoutMs: SHORT_WAIT_MS }).catch(() => [])] as const,
    );
  return { atMs, answers, stores: new Map(await Promise.all(asked)) };
}

/** Load and size of a node or a group. */
export interface Load {
  /** Committed log entries. A node counts those of all its replicas. */
  readonly writesPerSecond: number;
  /** Linearizable reads. */
  readonly readsPerSecond: number;
  readonly keys: number;
  /** In memory. */
  readonly bytes: number;
  /** The size of the files of tenants. Null if no member has told it. */
  readonly fileBytes: number | null;
}

/** A node in `flotilla top`. */
export interface TopNode extends Load {
  readonly id: number;
  readonly name: string;
  /** Its lifecycle, `draining` or `unreachable`. */
  readonly state: string;
  readonly leads: number;
  readonly holds: number;
  /** Share of the time in which its thread was busy, from 0 to 1; null: unknown. */
  readonly busy: number | null;
}

/** A group in `flotilla top`. */
export interface TopGroup extends Load {
  readonly group: number;
  readonly leader: number | null;
  readonly voters: readonly number[];
  readonly vshardCount: number;
  /** Committed entries that its slowest reachable voter has not applied. */
  readonly lag: number;
}

/** One screen of `flotilla top`, and one line of its JSON. */
export interface TopFigures {
  readonly nodes: readonly TopNode[];
  readonly groups: readonly TopGroup[];
  readonly moves: readonly MoveReport[];
  readonly splits: readonly SplitUnderWay[];
  readonly health: ClusterHealth;
}

/** The cluster as of `now`, with the rates since `before`. */
export function topFigures(before: TopSample, now: TopSample): TopFigures {
  const { answers } = now;
  const summaries = groupsOf(answers);
  const loads = replicaLoads(before, now);
  const names = nodeNames(answers);
  const nodes = currentNodes(answers).map((answer): TopNode => {
    const id = idOf(answer);
    const held = loads.filter(({ node }) => node === id);
    return {
      id,
      name: names.get(id) ?? answer.endpoint,
      state: stateOf(answer, answers),
      leads: summaries.filter(({ leader }) => leader === id).length,
      holds: summaries.filter(({ voters, learners }) => voters.includes(id) || learners.includes(id)).length,
      busy: answer.reachable ? busyShare(sameProcess(before, answer.report), answer.report) : null,
      ...combined(held, sum),
    };
  });
  const groups = summaries.map(({ group, leader, voters, vshardCount, replicas }): TopGroup => {
    const commit = commitOf(replicas);
    const lag = highest(
      replicas.filter(({ node }) => voters.includes(node)).map(({ appliedIndex }) => commit - appliedIndex),
    );
    const own = loads.filter((load) => load.group === group);
    return {
      group,
      leader: leader ?? null,
      voters,
      vshardCount,
      lag,
      ...combined(own, highest),
      ...(group === METADATA_GROUP && { fileBytes: 0 }),
    };
  });
  return {
    nodes,
    groups,
    moves: movesOf(answers),
    splits: splitsUnderWay(reportsOf(answers)),
    health: clusterHealth(answers),
  };
}

function replicaLoads(before: TopSample, now: TopSample): (Load & { readonly node: number; readonly group: number })[] {
  const rate = (from: number | undefined, to = 0): number =>
    Math.round((1_000 * Math.max(0, to - (from ?? to))) / (now.atMs - before.atMs));
  // Writes are those of the group: the index of a replica that catches up jumps.
  const [commitsBefore, commits] = [commitsOf(before), commitsOf(now)];
  return reportsOf(now.answers).flatMap((report) => {
    const reads = new Map(sameProcess(before, report)?.groups.map(({ group, readsTotal }) => [group, readsTotal]));
    const stores = new Map(now.stores.get(report.id)?.map((store) => [store.group, store]));
    const unreported = tenantTotals([report]) === undefined ? 0 : null;
    return report.groups.map(({ group, readsTotal }) => ({
      node: report.id,
      group,
      writesPerSecond: rate(commitsBefore.get(group), commits.get(group)),
      readsPerSecond: rate(reads.get(group), readsTotal),
      keys: stores.get(group)?.keys ?? 0,
      bytes: stores.get(group)?.bytes ?? 0,
      fileBytes: stores.get(group)?.fileBytes ?? unreported,
    }));
  });
}

/** Reads always add up, since only one replica serves each. */
function combined(loads: readonly Load[], combine: (values: readonly number[]) => number): Load {
  const files = loads.flatMap((load) => load.fileBytes ?? []);
  return {
    writesPerSecond: combine(loads.map((load) => load.writesPerSecond)),
    readsPerSecond: sum(loads.map((load) => load.readsPerSecond)),
    keys: combine(loads.map((load) => load.keys)),
    bytes: combine(loads.map((load) => load.bytes)),
    fileBytes: files.length === 0 && loads.length > 0 ? null : combine(files),
  };
}

function stateOf(answer: NodeAnswer, answers: readonly NodeAnswer[]): string {
  if (!answer.reachable) return 'unreachable';
  const { id, lifecycle } = answer.report;
  const peers = newestReport(answers.filter((other) => other !== answer))?.peers ?? [];
  return peers.some((peer) => peer.id === id && peer.state === 'draining') ? 'draining' : lifecycle;
}

function busyShare(before: NodeReport | undefined, now: NodeReport): number | null {
  const since = (field: string): number => Number(now[field] ?? Number.NaN) - Number(before?.[field]);
  const share = since('busyMs') / since('uptimeMs');
  return Number.isFinite(share) ? Math.min(1, Number(share.toFixed(3))) : null;
}

/** A node that was restarted counts from 0 again. */
function sameProcess(sample: TopSample, { id, hostEpoch }: NodeReport): NodeReport | undefined {
  return reportsOf(sample.answers).find((report) => report.id === id && report.hostEpoch === hostEpoch);
}

function commitsOf({ answers }: TopSample): Map<number, number> {
  return new Map(groupsOf(answers).map(({ group, replicas }) => [group, commitOf(replicas)]));
}

function commitOf(replicas: GroupSummary['replicas']): number {
  return highest(replicas.map(({ commitIndex }) => commitIndex));
}

function highest(values: readonly number[]): number {
  return Math.max(0, ...values);
}
