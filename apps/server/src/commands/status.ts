import { groupsOf, type GroupSummary, type NodeAnswer } from '@flotilla/client/internal';
import { printable } from '@flotilla/node/internal';
import {
  type BackupStanding,
  backupStanding,
  type ClusterHealth,
  clusterHealth,
  currentNodes,
  idAndName,
  latestReport,
  nodeNames,
  problemText,
  releaseOf,
  reportsOf,
  databaseTotals,
  type TenantTotals,
  tenantTotals,
  typedMachineTotals,
  timeText,
  type TrailingReplica,
  trailingReplicas,
  trailsBy,
} from '@flotilla/node/internal/health';
import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';
import type { Command } from 'commander';
import { clusterCommand, type ConnectionOptions } from '../cli/command-options.js';
import { statusesOf } from '../cli/connection.js';
import { ExitCode } from '../errors/exit-code.js';
import { byteSize } from '../output/numbers.js';
import { json, line } from '../output/print.js';
import { releaseLines } from '../output/release-lines.js';
import { type Cell, table } from '../output/table.js';

const LINKS_SHOWN_MAX = 4;

/** `flotilla status`: every node as it sees itself, and what is wrong with the cluster. Works without any leader. */
export function statusCommand(): Command {
  return clusterCommand(
    'status',
    'show all nodes with their releases, labels and links, and the problems of the cluster',
  ).action(async (options: ConnectionOptions) => {
    const answers = await statusesOf(options);
    const groups = groupsOf(answers);
    const nodes = currentNodes(answers);
    const names = nodeNames(answers);
    const health = clusterHealth(answers);
    const leaderless = groups.filter((group) => group.leader === undefined).map((group) => group.group);
    const replicationFactor = groups.length === 0 ? undefined : latestReport(reportsOf(answers))?.replicationFactor;
    const tenants = tenantTotals(reportsOf(answers));
    const databases = databaseTotals(reportsOf(answers));
    const typedMachines = typedMachineTotals(reportsOf(answers));
    const backups = backupStanding(reportsOf(answers));
    if (options.json === true) {
      json({
        nodes: nodes.map((node) => nodeJson(node, names)),
        groups: groups.map(groupJson),
        leaderless,
        replicationFactor: replicationFactor ?? null,
        health,
        ...(tenants && { tenants, databases }),
        ...(typedMachines && { typedMachines }),
        ...(backups && { backups }),
      });
    } else {
      process.stdout.write(nodeTable(nodes, groups, names));
      line('');
      const links = linkRows(nodes, names);
      if (links.length > 0) process.stdout.write(`${table(['LINK FROM', 'TO', 'ROUND TRIP', 'BACKLOG'], links)}\n`);
      const trailing = trailingReplicas(groups);
      if (trailing.length > 0) process.stdout.write(`${trailingTable(trailing, names)}\n`);
      if (replicationFactor !== undefined) line(`replication factor ${replicationFactor}`);
      for (const [name, totals] of Object.entries(databases)) {
        const isNamed = name !== DEFAULT_MACHINE || Object.keys(databases).length > 1;
        const where = `${isNamed ? `database ${printable(name)}: ` : ''}${leaderless.length > 0 ? 'in the groups with a leader: ' : ''}`;
        line(where + tenantsText(totals));
        for (const text of releaseLines(totals, (node) => idAndName(node, names))) line(isNamed ? `  ${text}` : text);
      }
      if (typedMachines !== undefined) {
        line('typed machines:');
        for (const text of releaseLines(typedMachines, (node) => idAndName(node, names), false)) line(`  ${text}`);
      }
      if (backups !== undefined) line(printable(backupsText(backups)));
      for (const text of problemLines(health)) line(text);
      for (const step of health.healing) line(step);
      line(`${reachText(nodes)}; ${leadersText(groups, leaderless, health)}`);
    }
    if (!nodes.some((node) => node.reachable)) process.exitCode = ExitCode.unavailable;
  });
}

/** Problems with the same advice stand together, and share its line. */
function problemLines({ problems }: ClusterHealth): string[] {
  return [...Map.groupBy(problems, ({ advice }) => advice)].flatMap(([advice, some]) => [
    ...some.map(problemText),
    `  ${advice}`,
  ]);
}

function backupsText({ to, everyMs, isEncrypted, lastGoodMs, ageMs }: BackupStanding): string {
  const last =
    lastGoodMs === null
      ? 'there is no good point yet'
      : `the last good point is ${timeText(ageMs)} old (${new Date(lastGoodMs).toISOString()})`;
  return `${isEncrypted ? 'encrypted ' : ''}backups every ${timeText(everyMs)} to ${to}: ${last}`;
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
  const address = report.addresses[0] ?? endpoint;
  return { ...report, address, reachable: true, pid: report['pid'] ?? null, release: releaseOf(report) ?? null };
}

/** A group for JSON. */
export function groupJson(group: GroupSummary): Readonly<Record<string, unknown>> {
  const replicas = group.replicas.map((replica) => ({ ...replica, trailsBy: trailsBy(group, replica) }));
  return { ...group, leader: group.leader ?? null, replicas };
}

function nodeTable(
  nodes: readonly NodeAnswer[],
  groups: readonly GroupSummary[],
  names: ReadonlyMap<number, string>,
): string {
  const commits = new Map(
    groups.map(({ group, replicas }) => [group, Math.max(...replicas.map((one) => one.commitIndex))]),
  );
  const rows = nodes.map((node): Cell[] => {
    if (!node.reachable) {
      const state: Cell = { text: 'unreachable', tone: 'bad' };
      const name = { text: names.get(node.id) ?? '-' };
      return [node.id || '?', name, node.endpoint || '-', '-', state, '-', '-', '-', '-'];
    }
    const { report, endpoint } = node;
    const led = groups.filter((group) => group.leader === report.id).length;
    return [
      report.id || '?',
      { text: report.name || '-' },
      report.addresses[0] ?? endpoint,
      typeof report['pid'] === 'number' ? report['pid'] : '-',
      { text: report.lifecycle, tone: report.lifecycle === 'ready' ? 'good' : 'bad' },
      `${led}/${report.groups.length}`,
      Math.max(0, ...report.groups.map(({ group, appliedIndex }) => (commits.get(group) ?? 0) - appliedIndex)),
      releaseOf(report) ?? '-',
      report.labels === undefined ? '?' : report.labels.join(',') || '-',
    ];
  });
  return table(['ID', 'NAME', 'ADDRESS', 'PID', 'LIFECYCLE', 'LEADS/HOLDS', 'TRAILS BY', 'RELEASE', 'LABELS'], rows);
}

/** The links of each node. In a large cluster, only its farthest and its fullest one; `--json` has all. */
function linkRows(nodes: readonly NodeAnswer[], names: ReadonlyMap<number, string>): Cell[][] {
  return reportsOf(nodes).flatMap(({ id, peers }) => {
    const links = peers.flatMap(({ id: to, roundTripMs, backlogBytes }) =>
      typeof roundTripMs === 'number' ? [{ to, roundTripMs, backlogBytes: backlogBytes ?? 0 }] : [],
    );
    const worst = (['roundTripMs', 'backlogBytes'] as const).map((by) => links.toSorted((a, b) => b[by] - a[by])[0]);
    return links
      .filter((link) => links.length <= LINKS_SHOWN_MAX || worst.includes(link))
      .map(({ to, roundTripMs, backlogBytes }): Cell[] => [
        { text: idAndName(id, names) },
        { text: idAndName(to, names) },
        `${roundTripMs} ms`,
        byteSize(backlogBytes),
      ]);
  });
}

function trailingTable(replicas: readonly TrailingReplica[], names: ReadonlyMap<number, string>): string {
  const rows = replicas.map(({ node, group, entries, bytes }): Cell[] => {
    const toReceive = bytes === null ? 'a snapshot' : bytes === undefined ? '?' : byteSize(bytes);
    return [{ text: idAndName(node, names) }, group, entries, toReceive];
  });
  return table(['BEHIND', 'GROUP', 'TRAILS BY', 'TO RECEIVE'], rows);
}

function tenantsText({ count, bytes, unmigrated, failed }: TenantTotals): string {
  const rest =
    unmigrated === 0 ? '' : `; ${unmigrated} will be migrated at their next use, or by flotilla tenant migrate`;
  return `${count} ${count === 1 ? 'tenant' : 'tenants'}, ${byteSize(bytes)}${rest}${failed === 0 ? '' : `; the migration has failed for ${failed}`}`;
}

function reachText(nodes: readonly NodeAnswer[]): string {
  return `${nodes.filter((node) => node.reachable).length} of ${nodes.length} nodes reachable`;
}

function leadersText(groups: readonly GroupSummary[], leaderless: readonly number[], health: ClusterHealth): string {
  if (groups.length === 0) return 'no group is known';
  if (leaderless.length === groups.length) return 'no group has a leader';
  if (leaderless.length > 0) return `no leader: group ${leaderless.join(', ')}`;
  if (health.state === 'unavailable') return 'some requests fail';
  return `all ${groups.length} groups have a leader${health.state === 'degraded' ? ', but the cluster is degraded' : ''}`;
}
