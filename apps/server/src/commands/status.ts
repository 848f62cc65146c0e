import { type GroupReport, groupsOf, type GroupSummary, type NodeAnswer } from '@flotilla/client';
import { Command } from 'commander';
import { addConnectionOptions, type ConnectionOptions, statusesOf } from '../cli/connection.js';
import { ExitCode } from '../errors/exit-code.js';
import { textOf } from '../output/bytes-text.js';
import { numberRanges } from '../output/number-ranges.js';
import { json, line } from '../output/print.js';
import { type Cell, table } from '../output/table.js';
import type { MemoryStatus } from '../serve/data-memory.js';
import { levelRemark } from './level-remark.js';
import { nodeNames, votersWithoutAddress, withoutRemoved } from './known-nodes.js';
import { riskRemark } from './risk-remark.js';

const DAY_SECONDS = 86_400;
const REMARK_BEFORE_SECONDS = 30 * DAY_SECONDS;

/** `flotilla status`: every node as it sees itself. Works without any leader, and says so. */
export function statusCommand(): Command {
  return addConnectionOptions(new Command('status'))
    .description('show all nodes, and which groups have no leader')
    .action(async (options: ConnectionOptions) => {
      const answers = await statusesOf(options);
      const groups = groupsOf(answers);
      const nodes = [...withoutRemoved(answers), ...votersWithoutAddress(answers)];
      const names = nodeNames(answers);
      const leaderless = groups.filter((group) => group.leader === undefined).map((group) => group.group);
      if (options.json === true) {
        json({ nodes: nodes.map((node) => nodeJson(node, names)), groups: groups.map(groupJson), leaderless });
      } else {
        process.stdout.write(nodeTable(nodes, groups, names));
        line('');
        for (const remark of nodes.flatMap((node) => remarksOn(node, names))) line(remark);
        const level = levelRemark(answers, names);
        if (level !== undefined) line(level);
        const risk = riskRemark(groups);
        if (risk !== undefined) line(risk);
        line(summary(nodes, groups, leaderless));
      }
      if (!nodes.some((node) => node.reachable)) process.exitCode = ExitCode.unavailable;
    });
}

function nodeJson(node: NodeAnswer, names: ReadonlyMap<number, string>): Readonly<Record<string, unknown>> {
  if (!node.reachable) {
    return {
      id: node.id,
      name: names.get(node.id) ?? null,
      address: node.endpoint,
      reachable: false,
      pid: null,
      lifecycle: null,
      error: node.error.message,
    };
  }
  const { report, endpoint } = node;
  return { ...report, address: report.addresses[0] ?? endpoint, reachable: true, pid: report['pid'] ?? null };
}

/** A group for JSON. */
export function groupJson(group: GroupSummary): Readonly<Record<string, unknown>> {
  return { ...group, leader: group.leader ?? null };
}

function nodeTable(
  nodes: readonly NodeAnswer[],
  groups: readonly GroupSummary[],
  names: ReadonlyMap<number, string>,
): string {
  const rows = nodes.map((node): Cell[] => {
    if (!node.reachable) {
      const name = names.get(node.id) ?? '-';
      return [
        node.id === 0 ? '?' : node.id,
        shown(name),
        node.endpoint || '-',
        '-',
        { text: 'unreachable', tone: 'bad' },
        '-',
        '-',
      ];
    }
    const { report, endpoint } = node;
    const held = groups.filter((group) => group.replicas.some((replica) => replica.node === report.id)).length;
    const led = groups.filter((group) => group.leader === report.id).length;
    const lag = Math.max(0, ...report.groups.map((group) => trail(group.group, group.appliedIndex, groups)));
    return [
      report.id === 0 ? '?' : report.id,
      shown(report.name === '' ? '-' : report.name),
      report.addresses[0] ?? endpoint,
      typeof report['pid'] === 'number' ? report['pid'] : '-',
      { text: report.lifecycle, tone: report.lifecycle === 'ready' ? 'good' : 'bad' },
      `${led}/${held}`,
      lag,
    ];
  });
  return table(['ID', 'NAME', 'ADDRESS', 'PID', 'LIFECYCLE', 'LEADS/HOLDS', 'TRAILS BY'], rows);
}

/** A name may hold what a terminal obeys. */
function shown(name: string): string {
  return textOf(new TextEncoder().encode(name));
}

/**
 * What a person should know of a node beyond its row: why it cannot be reached, what it waits for, and what runs out.
 */
function remarksOn(node: NodeAnswer, names: ReadonlyMap<number, string>): string[] {
  if (!node.reachable) {
    const reason = node.error.message.replace(`${node.error.code}: `, '');
    const name = names.get(node.id) ?? (node.id === 0 ? node.endpoint : `node ${node.id}`);
    return [reason.startsWith(name) ? reason : `${shown(name)}: ${reason}`];
  }
  const { id, name, addresses, lifecycle, lifecycleDetail } = node.report;
  const isWaiting = lifecycle !== 'ready' && lifecycleDetail !== '';
  return [
    isWaiting ? `${lifecycle}: ${lifecycleDetail}` : undefined,
    stoppedRemark(node.report.groups),
    typeof node.report['dataFolderProblem'] === 'string' ? node.report['dataFolderProblem'] : undefined,
    memoryRemark(node.report['memory']),
    certificateRemark(node.report['certificate']),
  ]
    .filter((remark) => remark !== undefined)
    .map((remark) => `${shown(name || (id === 0 ? (addresses[0] ?? node.endpoint) : `node ${id}`))}: ${remark}`);
}

/** Undefined while all replicas of the node run. */
function stoppedRemark(groups: readonly GroupReport[]): string | undefined {
  const stopped = groups.filter((group) => group.stopped !== null);
  const [first] = stopped;
  if (first === undefined) return undefined;
  return `its replicas of these groups stopped: ${numberRanges(stopped.map(({ group }) => group))}. ${first.stopped}`;
}

/** Undefined while the certificate is good for long. */
function certificateRemark(certificate: unknown): string | undefined {
  const seconds = (certificate as { readonly expiresInSeconds?: unknown } | null | undefined)?.expiresInSeconds;
  if (typeof seconds !== 'number' || seconds > REMARK_BEFORE_SECONDS) return undefined;
  return seconds <= 0 ? 'certificate EXPIRED' : `certificate expires in ${Math.ceil(seconds / DAY_SECONDS)} d`;
}

/** Undefined while there is room. */
function memoryRemark(memory: unknown): string | undefined {
  const { state, quotas } = (memory ?? {}) as Partial<MemoryStatus>;
  const [use] = quotas ?? [];
  if (state === undefined || state === 'room' || use === undefined) return undefined;
  return state === 'exceeded'
    ? `${use.quota} quota EXCEEDED: only deletes`
    : `${Math.round((100 * use.used) / use.limit)} % of ${use.quota} quota`;
}

/** Entries by which a replica trails what its group's leader has committed. */
function trail(group: number, appliedIndex: number, groups: readonly GroupSummary[]): number {
  const summary = groups.find((one) => one.group === group);
  const commit = Math.max(0, ...(summary?.replicas.map((replica) => replica.commitIndex) ?? []));
  return Math.max(0, commit - appliedIndex);
}

function summary(nodes: readonly NodeAnswer[], groups: readonly GroupSummary[], leaderless: readonly number[]): string {
  const up = nodes.filter((node) => node.reachable).length;
  const reach = `${up} of ${nodes.length} nodes reachable`;
  if (groups.length === 0) return `${reach}; no group is known`;
  if (leaderless.length === 0) return `${reach}; all ${groups.length} groups have a leader`;
  const which =
    leaderless.length === groups.length ? 'no group has a leader' : `no leader: group ${leaderless.join(', ')}`;
  return (
    `${reach}; ${which}: writes and linearizable reads there wait until a majority of its voters is up. ` +
    'If these servers are gone for good, see "flotilla recover --help"'
  );
}
