import { type FlotillaClient, groupsOf, type GroupSummary } from '@flotilla/client/internal';
import { invalidArgument } from '@flotilla/errors/internal';
import { checkKeyspace, groupOfKeyspace, KEY_BYTES_MAX } from '@flotilla/protocol/internal';
import { idAndName, nodeNames } from '@flotilla/node/internal/health';
import { vshardOfKey } from '@flotilla/routing';
import type { Command } from 'commander';
import { withClient } from '../cli/connection.js';
import { NotFound } from '../errors/exit-code.js';
import { jsonField, textOf } from '../output/bytes-text.js';
import { json } from '../output/print.js';
import { type Cell, NO_LEADER, printTable } from '../output/table.js';
import { bytesArgument, keyCommand, type KvOptions } from './kv-options.js';

interface KeyLocation {
  readonly key: Uint8Array;
  /** Only in keyspace 0. */
  readonly vshard: number | undefined;
  readonly summary: GroupSummary;
}

/** `flotilla locate KEY...`: where keys live, whether or not they exist. Works without a leader. */
export function locateCommand(): Command {
  return keyCommand('locate', 'show the vShard, group, leader and replicas of keys')
    .argument('<key...>')
    .action(async (words: readonly string[], options: KvOptions) => {
      const { keyspace } = options;
      if (typeof keyspace === 'number') checkKeyspace(keyspace);
      const keys = words.map((word) => keyOf(word, options));
      const { answers, owners, pinned } = await withClient(options, async (client) => ({
        answers: await client.admin.statuses(),
        owners: client.layout.vshards,
        pinned: typeof keyspace === 'number' ? groupOfKeyspace(keyspace) : await groupOfName(client, keyspace),
      }));
      const groups = groupsOf(answers);
      const places = keys.map((key): KeyLocation => {
        const vshard = vshardOfKey(key);
        const group = pinned ?? owners[vshard];
        const summary = groups.find((one) => one.group === group);
        if (summary === undefined) throw new NotFound(`no server that answers knows group ${group}`);
        return { key, vshard: pinned === undefined ? vshard : undefined, summary };
      });
      if (options.json === true) for (const place of places) json(placeJson(place, keyspace));
      else printPlaces(places, nodeNames(answers));
    });
}

async function groupOfName(client: FlotillaClient, name: string): Promise<number> {
  const [found] = (await client.keyspace(name).range('any', { consistency: 'stale', keysOnly: true })).revisions;
  if (found === undefined)
    throw new NotFound(`the keyspace "${name}" does not exist; its first write chooses its group`);
  return found.group;
}

function keyOf(word: string, options: KvOptions): Uint8Array {
  const key = Buffer.from(bytesArgument(word, options));
  if (key.length > 0 && key.length <= KEY_BYTES_MAX) return key;
  throw invalidArgument('key', `a key must have 1 to ${KEY_BYTES_MAX} bytes, got ${key.length}`);
}

function placeJson(
  { key, vshard, summary }: KeyLocation,
  keyspace: string | number,
): Readonly<Record<string, unknown>> {
  const { group, leader = null, voters, liveVoters, learners } = summary;
  return { ...jsonField('key', key), keyspace, vshard: vshard ?? null, group, leader, voters, liveVoters, learners };
}

function printPlaces(places: readonly KeyLocation[], names: ReadonlyMap<number, string>): void {
  const named = (node: number): string => idAndName(node, names);
  printTable(
    ['KEY', 'VSHARD', 'GROUP', 'LEADER', 'VOTERS', 'LEARNERS'],
    places.map(({ key, vshard, summary: { group, leader, voters, liveVoters, learners } }): Cell[] => [
      { text: textOf(key) },
      vshard ?? '-',
      group,
      leader === undefined ? NO_LEADER : { text: named(leader) },
      { text: voters.map((voter) => `${named(voter)}${liveVoters.includes(voter) ? '' : ' (down)'}`).join(', ') },
      { text: learners.map(named).join(', ') },
    ]),
  );
}
