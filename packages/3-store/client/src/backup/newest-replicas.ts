import { ByteWriter } from '@flotilla/bytes';
import { FlotillaError, timedOut, unreachable } from '@flotilla/errors/internal';
import {
  groupOfKeyspace,
  isMovableKeyspace,
  keyspaceOfKey,
  readStoredPairs,
  SHARDED_KEYSPACE,
  toOneByteString,
  writeStoredPair,
} from '@flotilla/protocol/internal';
import { type KeyspaceRange, METADATA_GROUP, vshardOfKey, withMove } from '@flotilla/routing/internal';
import { delay } from '@flotilla/runtime';
import type { NodeReport } from '@flotilla/wire';
import type { NodeAnswer } from '../admin/admin-api.js';
import type { ClusterLayout, GroupPage, GroupReplica } from '../data/group-export.js';
import { type BackupContext, silentEndpoints } from './backup-source.js';

/** Where a stale backup reads each group. */
export interface NewestReplicas {
  /** Includes groups that were split off, although group 0 does not route to them yet. */
  readonly layout: ClusterLayout;
  /** By group. It is a replica of an ancestor if only one from before the split is left. */
  readonly sources: ReadonlyMap<number, GroupReplica>;
  readonly answers: readonly NodeAnswer[];
}

/** Pause before the servers are asked again (ms). */
const ASK_AGAIN_MS = 250;

/**
 * Asks all servers what they hold, and chooses the newest replica for each group.
 *
 * @throws Unreachable if the keys of a group are on no reachable server; Timeout if a server does not hand out a group
 */
export async function newestReplicas(options: BackupContext): Promise<NewestReplicas> {
  const { runtime, timeoutMs, signal } = options;
  for (const deadline = runtime.now() + timeoutMs; ; await delay(runtime, ASK_AGAIN_MS, signal)) {
    const found = await survey(options);
    if (!(found instanceof FlotillaError)) return found;
    if (runtime.now() >= deadline) throw found;
  }
}

/** Resolves to an error if asking again may help: a server is loading its groups, or about to open a child. */
async function survey(options: BackupContext): Promise<NewestReplicas | FlotillaError> {
  const { client, timeoutMs, signal } = options;
  const answers = await client.admin.statuses({ timeoutMs, signal });
  const held = new Map<number, number[]>();
  for (const answer of answers) {
    if (!answer.reachable) continue;
    if (isLoading(answer.report)) return stillLoading(answer.endpoint, timeoutMs);
    if (answer.report.clusterId !== client.clusterId) continue;
    // A replica that waits for its first snapshot would pass for an empty group.
    const filled = answer.report.groups.filter(({ group, commitIndex }) => group !== METADATA_GROUP && commitIndex > 0);
    held.set(
      answer.report.id,
      filled.map(({ group }) => group),
    );
  }
  // A group's id is higher than its ancestors', and a split does not raise the revision.
  const replicas = (await client.findReplicas(held, { signal })).sort(
    (a, b) => b.group - a.group || b.children.length - a.children.length || b.revision - a.revision,
  );
  const routed = client.layout;
  const wanted = new Set([...routed.groups, ...replicas.flatMap(({ group, children }) => [group, ...children])]);
  const vshards = [...routed.vshards];
  let { keyspaces } = routed;
  const sources = new Map<number, GroupReplica>();
  const lost: number[] = [];
  for (const group of [...wanted].sort((a, b) => a - b)) {
    // A replica that has applied the split proves that those from before it are out of date.
    const isSplitOff = replicas.some(({ children }) => children.includes(group));
    const source = replicas.find((each) => each.group === group || (!isSplitOff && each.includes.includes(group)));
    if (source === undefined) {
      lost.push(group);
      continue;
    }
    sources.set(group, source);
    if (routed.groups.includes(group)) continue;
    const range = await claimKeys(options, source, vshards);
    if (range === undefined) continue;
    const parent = groupOfKeyspace(range.from, keyspaces) as number;
    keyspaces = withMove(keyspaces, { parent, child: group, ...range });
  }
  if (lost.length > 0) return groupsLost(lost, answers);
  const groups = [...new Set(vshards), ...(keyspaces ?? []).map(({ child }) => child)].sort((a, b) => a - b);
  return { layout: { groups, vshards, ...(keyspaces && { keyspaces }) }, sources, answers };
}

/** The pages of a group, without the keys that its source still holds for other groups. */
export async function* pagesOf(
  group: number,
  { layout, sources }: NewestReplicas,
  { client, signal, timeoutMs }: BackupContext,
): AsyncGenerator<GroupPage, void, undefined> {
  const source = sources.get(group) as GroupReplica;
  for await (const page of client.exportReplica(source, { signal, timeoutMs })) {
    const writer = new ByteWriter(page.pairs.length);
    for (const pair of readStoredPairs(page.pairs)) {
      const owner =
        groupOfKeyspace(keyspaceOfStoredKey(pair.key), layout.keyspaces) ?? layout.vshards[vshardOfStoredKey(pair.key)];
      if (owner === group) writeStoredPair(writer, pair);
    }
    yield { ...page, pairs: writer.view() };
  }
}

/** A server that restarts without a majority may never become ready, so its groups decide. */
function isLoading({ lifecycle, groups }: NodeReport): boolean {
  return lifecycle === 'starting' || (lifecycle === 'restarting' && groups.length === 0);
}

/**
 * No routing table says which vShards or keyspaces an unrouted group has. Its keys do, and the empty vShards do not
 * matter. Resolves to the range of its keyspaces, if it has any.
 */
async function claimKeys(
  { client, signal, timeoutMs }: BackupContext,
  source: GroupReplica,
  vshards: number[],
): Promise<KeyspaceRange | undefined> {
  let range: KeyspaceRange | undefined;
  for await (const { pairs } of client.exportReplica(source, { signal, timeoutMs })) {
    for (const { key } of readStoredPairs(pairs)) {
      const keyspace = keyspaceOfStoredKey(key);
      if (keyspace === SHARDED_KEYSPACE) vshards[vshardOfStoredKey(key)] = source.group;
      // A keyspace that began in this group has not moved.
      else if (isMovableKeyspace(keyspace) && groupOfKeyspace(keyspace) !== source.group)
        range = { from: range?.from ?? keyspace, to: keyspace + 1 };
    }
  }
  return range;
}

/** A prefix has at most 8 bytes. */
function keyspaceOfStoredKey(key: Uint8Array): number {
  return keyspaceOfKey(toOneByteString(key.subarray(0, 8)));
}

/** The prefix of the sharded keyspace is one zero byte. */
function vshardOfStoredKey(key: Uint8Array): number {
  return vshardOfKey(key.subarray(1));
}

function stillLoading(endpoint: string, ms: number): FlotillaError<'Timeout'> {
  return timedOut('backup', ms, {
    message: `${endpoint} is still loading its groups. Try again, or stop that server to do without it`,
    outcome: 'definite',
  });
}

function groupsLost(groups: readonly number[], answers: readonly NodeAnswer[]): FlotillaError<'Unreachable'> {
  const silent = silentEndpoints(answers);
  const message =
    `no reachable server has the keys of group${groups.length === 1 ? '' : 's'} ${groups.join(', ')}, so there is ` +
    `no backup. No answer came from ${silent.join(', ') || 'unknown servers'}. Start one that has them, or see flotilla recover`;
  return unreachable(silent.join(' '), message, { outcome: 'definite' });
}
