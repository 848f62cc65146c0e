import type { ClusterRecoveryReport, ReplicaRecovery } from '@flotilla/cluster/internal';
import { printable } from '@flotilla/node/internal';
import { VSHARD_COUNT } from '@flotilla/routing';
import { groupsText } from '../output/numbers.js';
import { groupCell, table } from '../output/table.js';

const ROLES: Readonly<Record<ReplicaRecovery['role'], string>> = {
  voter: 'voter',
  learner: 'learner',
  former: 'left it',
  none: 'NOTHING',
};

/** The warning of `restore` and `recover` where the revision floor cannot be relied on. */
export const CLOCK_BEHIND: string =
  'the clock of this computer is behind the data. Revisions and fencing tokens are above those in ' +
  'the data, but perhaps not above those of an earlier restore or recovery. If the clock is wrong, set it and repeat this';

/** What `restore` and `recover` say of a cluster with token keys. */
export const TOKENS_END: string =
  'All tokens that were issued until now are refused, since a revocation may be lost. Pages with a token function ' +
  'fetch new ones; issue the others again. --keep-tokens keeps them all.';

/** Describes a recovery and its possible data loss, for the operator to confirm. */
export function recoveryText(report: ClusterRecoveryReport, folder: string): string {
  const { clusterId, node, others, groups } = report;
  const name = node.name === undefined ? '' : ` (${printable(node.name)})`;
  return [
    `Node ${node.id}${name} will go on alone, with what is in ${printable(folder)}.\n`,
    `Cluster ${clusterId} forgets ${others.length === 0 ? 'nobody else' : 'these members, which must be stopped and stay so'}:\n`,
    ...others.map(
      (other) => `  node ${other.id}  ${printable(other.name ?? '-')}  ${printable(other.addresses[0] ?? '-')}\n`,
    ),
    '\n',
    table(
      ['GROUP', 'VSHARDS', 'HERE', 'LAST ENTRY', 'TERM', 'UNCERTAIN'],
      groups.map(({ group, vshards, role, lastIndex, lastTerm, uncertainEntries }) => [
        groupCell(group),
        vshards.length,
        ROLES[role],
        lastIndex,
        lastTerm,
        uncertainEntries,
      ]),
    ),
    '\n',
    ...losses(groups).map((line) => `- ${line}\n`),
  ].join('');
}

function losses(groups: readonly ReplicaRecovery[]): string[] {
  const lines: string[] = [];
  const named = (some: readonly ReplicaRecovery[]): string =>
    some.length === groups.length ? 'all groups' : groupsText(some.map(({ group }) => group));
  const lost = groups.filter(({ role }) => role === 'none');
  const behind = groups.filter(({ role, mayMissEntries }) => role !== 'none' && mayMissEntries);
  const uncertain = groups.filter(({ uncertainEntries }) => uncertainEntries > 0);
  if (lost.length > 0) {
    const vshards = lost.flatMap((group) => group.vshards).toSorted((a, b) => a - b);
    lines.push(
      `LOST: all data of ${named(lost)}: ${vshards.length} of ${VSHARD_COUNT} vShards${vshards.length === 0 ? '' : ` (${shortened(vshards)})`}. The keyspaces there are lost too. Is there a node that holds them?`,
    );
  }
  if (behind.length > 0) {
    lines.push(
      `May be lost: writes to ${named(behind)} behind the last entry, which the other voters accepted without this node.`,
    );
  }
  if (uncertain.length > 0) {
    lines.push(
      `Kept: the uncertain entries at the end of ${named(uncertain)}. Writes whose outcome was unknown may show up.`,
    );
  }
  lines.push(
    'The cluster gets a new id. Members that come back with the old one are refused: move their folders aside, and they can join.',
    'Revisions of every group jump ahead, so that none comes twice. Watches end with Compacted: read anew.',
    'Token keys and certificates that were taken away without this node work again, unless --backups knows of it.',
    'Clients that reach this node give up their locks. All other leases run out as usual.',
  );
  return lines;
}

/** The first and the last of many numbers; `--json` has them all. */
function shortened(numbers: readonly number[]): string {
  return numbers.length <= 8 ? numbers.join(', ') : `${numbers.slice(0, 6).join(', ')}, … ${numbers.at(-1)}`;
}
