import { ByteWriter } from '@flotilla/bytes';
import { decodeExportPage, encodeCommand, putOperation } from '@flotilla/protocol/internal';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { uniformVshardMap } from '@flotilla/routing/internal';
import { type BackupPart, BackupWriter, readBackup, RestoredState } from '../src/internal-backup.js';
import { MomentPins } from '../src/backup/moment-pins.js';
import { DEFAULT_ENDPOINT_LIMITS } from '../src/endpoint/endpoint-context.js';
import { withDefaults } from '../src/endpoint/endpoint-node.js';
import { GroupExports } from '../src/endpoint/group-exports.js';
import type { KvStateMachine, KvStore } from '../src/index.js';
import { KvGroups, SKIPPED_REVISIONS } from '../src/internal.js';
import { anyCommand } from '../../protocol/test/arbitraries.js';
import { FakeNode } from './fake-node.js';

const signal = new AbortController().signal;

/** The backup of a cluster with this one group, made page by page, with commands applied between two pages. */
async function backupOf(groups: KvGroups, meanwhile: () => void): Promise<Uint8Array> {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const reads = { checkReplayed: () => undefined };
  const limits = { ...DEFAULT_ENDPOINT_LIMITS, scanStepKeys: 2 };
  const node = withDefaults(new FakeNode(new KvGroups(), runtime, 1));
  const exports = new GroupExports(
    { node, groups, runtime, limits },
    reads,
    { presumedTimeOf: () => 0 },
    new MomentPins(groups, runtime),
  );
  const writer = new BackupWriter();
  const head = { clusterId: 'ab'.repeat(16), time: 0, software: '', replicationFactor: 1, groups: [1] };
  const bytes = new ByteWriter();
  bytes.raw(writer.head({ ...head, vshards: uniformVshardMap(1) }));
  let [revision, from] = [0, new Uint8Array(0)];
  do {
    const page = decodeExportPage(
      await world.settle(exports.page({ group: 1, revision, from, stale: false, splits: 0 }, signal)),
    );
    if (revision === 0) bytes.raw(writer.group(1, page.revision));
    [revision, from] = [page.revision, page.next as Uint8Array<ArrayBuffer>];
    bytes.raw(writer.pairs(page.pairs));
    meanwhile();
  } while (from.length > 0);
  exports.stop();
  bytes.raw(writer.groupEnd());
  bytes.raw(writer.end());
  return bytes.take();
}

async function restored(backup: Uint8Array, machine: KvStateMachine): Promise<void> {
  const parts = readBackup(
    (async function* () {
      yield backup;
    })(),
    'test',
  );
  const next = async (): Promise<BackupPart | undefined> => {
    const step = await parts.next();
    return step.done === true ? undefined : step.value;
  };
  await next();
  const group = await next();
  if (group?.kind !== 'group') throw new Error('no group');
  async function* pairs() {
    for (let part = await next(); part?.kind === 'pairs'; part = await next()) yield part.pairs;
  }
  await machine.restore(new RestoredState(group.revision, pairs(), 0, 0).snapshot().read());
}

/** All live keys with their numbers and values, as of a revision. */
function contents(store: KvStore, revision: number): unknown[] {
  return Array.from(store.ascending(''), ([key]) => store.at(key, revision))
    .filter((version) => version !== undefined)
    .map(({ key, create, mod, version, lease, value }) => [key, create, mod, version, lease, [...value]]);
}

test('backup and restore preserve the state that any sequence of commands produced', async () => {
  await fc.assert(
    fc.property(
      fc.array(anyCommand(), { maxLength: 60 }),
      fc.array(anyCommand(), { maxLength: 20 }),
      async (before, after) => {
        const groups = new KvGroups();
        const machine = groups.stateMachine(1) as KvStateMachine;
        const apply = (commands: typeof before): unknown =>
          machine.apply(commands.map((command, at) => ({ index: at + 1, term: 1, data: encodeCommand(command) })));
        apply(before);
        const { revision } = machine.store;
        const expected = contents(machine.store, revision);
        const backup = await backupOf(groups, () => apply(after.splice(0, 5)));
        const copy = new KvGroups().stateMachine(1) as KvStateMachine;
        await restored(backup, copy);
        expect(copy.store.revision).toBe(revision + SKIPPED_REVISIONS);
        expect(contents(copy.store, copy.store.revision)).toEqual(expected);
      },
    ),
    { numRuns: 200 },
  );
});

function groupWithExpiringKey(): { groups: KvGroups; machine: KvStateMachine } {
  const groups = new KvGroups();
  const machine = groups.stateMachine(1) as KvStateMachine;
  const operation = putOperation(Uint8Array.of(1), Uint8Array.of(2), { ttlMs: 1_000 });
  machine.apply([{ index: 1, term: 1, data: encodeCommand({ keyspace: 0, operation, time: { term: 1, timeMs: 5 } }) }]);
  return { groups, machine };
}

test('a reader of release 0.2 is refused a key that expires, which would live for ever in its backup', async () => {
  const refusal = { code: 'IncompatibleVersion', message: expect.stringContaining('keys that expire') };
  await expect(backupOf(groupWithExpiringKey().groups, () => undefined)).rejects.toMatchObject(refusal);
});

test('a repair keeps the deadlines of keys, and the time of their group', () => {
  const { machine } = groupWithExpiringKey();
  machine.repaired(Date.UTC(2027, 0));
  expect([machine.store.leases.time.loggedMs, machine.store.expiring.firstDeadline]).toEqual([5, 1_006]);
});
