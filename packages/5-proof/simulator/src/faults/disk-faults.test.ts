import type { FilesCall } from '@flotilla/storage/memory';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { FaultAction } from './fault.js';
import { activeFaults } from './active/active-faults.js';
import { FaultyCluster } from '../../test/faulty-cluster.js';

let faulty: FaultyCluster;

beforeEach(async () => {
  faulty = await FaultyCluster.started(3, { compaction: { entries: 40 } });
}, 60_000);

afterEach(async () => {
  await faulty.until(() => faulty.isHealthy() && activeFaults(faulty.cluster).damage.computers.size === 0);
  await faulty.serves();
  expect(faulty.crashes).toEqual([]);
}, 60_000);

const on = (node: string): Pick<FaultAction, 'target'> => ({ target: { kind: 'node', node } });

/** Bytes of every file of a computer. */
function contents(computer: string): Map<string, Uint8Array> {
  const { files } = faulty.node(computer).disk;
  return new Map(files.paths().map((path) => [path, files.peek(path) ?? new Uint8Array(0)]));
}

/** Sectors that differ, as `path/number`, with how many bits of them do. */
function differences(
  before: ReadonlyMap<string, Uint8Array>,
  after: ReadonlyMap<string, Uint8Array>,
): Map<string, number> {
  const found = new Map<string, number>();
  for (const [path, bytes] of after) {
    for (const [at, byte] of bytes.entries()) {
      let changed = byte ^ (before.get(path)?.[at] ?? 0);
      const key = `${path}/${Math.floor(at / 512)}`;
      for (; changed !== 0; changed &= changed - 1) found.set(key, (found.get(key) ?? 0) + 1);
    }
  }
  return found;
}

describe('a failed disk call ends the process, which restarts and serves', () => {
  test.each(['failing-write', 'short-write'])('%s', async (kind) => {
    const { life } = faulty.node('n2');
    const action = faulty.action(kind, { ...on('n2'), amount: 2 });
    faulty.inject(action);
    await faulty.until(() => faulty.count(kind) === 1);
    await faulty.until(() => faulty.node('n2').life === life + 1);
    faulty.heal(action);
  });

  test('failing-sync fails one sync, and later ones succeed', async () => {
    const action = faulty.action('failing-sync', { ...on('n2'), amount: 1 });
    const { life } = faulty.node('n2');
    faulty.inject(action);
    await faulty.until(() => faulty.count('failing-sync') === 1);
    await faulty.run(5_000);
    expect(faulty.count('failing-sync')).toBe(1);
    expect(faulty.node('n2').life).toBeGreaterThanOrEqual(life);
    faulty.heal(action);
  });

  test.each(['failing-open', 'failing-read'])('%s during startup', async (kind) => {
    const action = faulty.action(kind, { ...on('n2'), amount: 1 });
    const { life } = faulty.node('n2');
    faulty.inject(action);
    faulty.node('n2').kill();
    await faulty.world.settle(faulty.node('n2').start());
    expect(faulty.count(kind)).toBe(1);
    await faulty.until(() => faulty.node('n2').life === life + 2);
    faulty.heal(action);
  });

  test('a fault that is healed before any call fails is not counted', async () => {
    const action = faulty.action('failing-write', { ...on('n3'), amount: 1_000 });
    const before = faulty.count('failing-write');
    faulty.inject(action);
    await faulty.run(1_000);
    faulty.heal(action);
    await faulty.run(20_000);
    expect(faulty.count('failing-write')).toBe(before);
  });
});

describe('slow disks', () => {
  test('slow-disk on a majority delays puts by the disk latency', async () => {
    const before = await faulty.putMs();
    const actions = ['n1', 'n2', 'n3'].map((name) => faulty.action('slow-disk', { ...on(name), amount: 400 }));
    for (const action of actions) faulty.inject(action);
    expect(await faulty.putMs()).toBeGreaterThan(before + 50);
    expect(faulty.count('slow-disk')).toBe(3);
    for (const action of actions) faulty.heal(action);
    await faulty.run(2_000);
    expect(await faulty.putMs()).toBeLessThan(before + 10);
  });

  test('hanging-sync on a majority blocks all acknowledgements until it is healed', async () => {
    const actions = ['n1', 'n2', 'n3'].map((name) => faulty.action('hanging-sync', on(name)));
    for (const action of actions) faulty.inject(action);
    await faulty.run(100);
    const { puts } = faulty;
    await faulty.run(5_000);
    expect(faulty.puts).toBe(puts);
    expect(faulty.count('hanging-sync')).toBe(3);
    for (const action of actions) faulty.heal(action);
    await faulty.serves();
  });

  test.each([
    ['which reserves space', 0.9],
    ['which copies on write', 0.1],
  ])('full-disk %s on all computers: writes are refused until there is space again', async (_, choice) => {
    const actions = ['n1', 'n2', 'n3'].map((name) => faulty.action('full-disk', { ...on(name), choice }));
    const before = faulty.count('full-disk');
    for (const action of actions) faulty.inject(action);
    // Once two are full, the third has nothing to write.
    await faulty.until(() => faulty.count('full-disk') >= before + 2);
    for (const { disk } of faulty.cluster.nodes.values()) expect(disk.files.capacityBytes).toBeLessThan(Infinity);
    for (const action of actions) faulty.heal(action);
    for (const { disk } of faulty.cluster.nodes.values()) expect(disk.files.capacityBytes).toBe(Infinity);
    await faulty.serves();
  });
});

describe('disk damage is either harmless, or detected and repaired', () => {
  test('bit-flip flips one bit of one file', async () => {
    const before = contents('n3');
    const action = faulty.action('bit-flip', { ...on('n3'), choice: 0.3 });
    faulty.inject(action);
    expect([...differences(before, contents('n3')).values()]).toEqual([1]);
    expect(faulty.count('bit-flip')).toBe(1);
    const { life } = faulty.node('n3');
    faulty.heal(action);
    expect(faulty.node('n3').life).toBe(life + 1);
  });

  test('stale-sector reverts one sector to its earlier contents', async () => {
    await faulty.run(2_000);
    const before = contents('n3');
    const action = faulty.action('stale-sector', on('n3'));
    faulty.inject(action);
    const [sector, ...more] = differences(before, contents('n3')).keys();
    expect(more).toEqual([]);
    expect(sector).toMatch(/log-0\/.*\/[1-9]\d*$/u);
    const { nodeId } = faulty.node('n3');
    faulty.heal(action);
    await faulty.until(() => faulty.node('n3').nodeId !== nodeId && faulty.isHealthy());
    expect(faulty.cluster.story.lines.some(({ what }) => what.includes('StorageCorrupt'))).toBe(true);
  });

  test('misdirected-write writes a batch over an earlier one', async () => {
    const { disk, nodeId } = faulty.node('n2');
    const writes: FilesCall[] = [];
    disk.onCall = (call) => {
      if (call.operation === 'writeAt') writes.push({ ...call, bytes: call.bytes.slice() });
      return undefined;
    };
    const action = faulty.action('misdirected-write', { ...on('n2'), choice: 0 });
    faulty.inject(action);
    await faulty.until(() => faulty.count('misdirected-write') === 1);
    await faulty.run(5);
    const stands = ({ path, length, bytes }: FilesCall, position: number): boolean =>
      disk.files.peek(path, position, position + length)?.join() === bytes.join();
    const astray = writes.filter((write) => write.position > 1_024 && stands(write, 512));
    expect(astray).toHaveLength(1);
    for (const write of astray) expect(stands(write, write.position)).toBe(false);
    faulty.heal(action);
    await faulty.until(() => faulty.node('n2').nodeId !== nodeId && faulty.isHealthy());
  });

  test('garbled-write leaves garbage in a sector that was being written', async () => {
    const action = faulty.action('garbled-write', on('n1'));
    faulty.inject(action);
    await faulty.until(() => faulty.node('n1').state === 'down');
    expect(faulty.count('garbled-write')).toBe(1);
    faulty.heal(action);
    await faulty.until(() => faulty.isHealthy());
  });

  test('torn-write cuts the power during a write of several sectors', async () => {
    const action = faulty.action('torn-write', on('n1'));
    faulty.inject(action);
    await faulty.until(() => faulty.node('n1').state === 'down');
    expect(faulty.count('torn-write')).toBe(1);
    expect(faulty.node('n1').disk.files.choices()).toEqual([]);
    faulty.heal(action);
  });

  test('no second disk is damaged or lost before the first one is repaired', async () => {
    const first = faulty.action('bit-flip', on('n1'));
    faulty.inject(first);
    const wipes = faulty.count('wipe');
    faulty.inject(faulty.action('wipe', on('n2')));
    faulty.inject(faulty.action('stale-sector', on('n3')));
    expect(faulty.count('wipe')).toBe(wipes);
    expect([...activeFaults(faulty.cluster).damage.computers]).toEqual(['n1']);
    faulty.heal(first);
  });

  test('a computer counts as damaged while a damaged snapshot exists, even if it serves again', async () => {
    const { damage } = activeFaults(faulty.cluster);
    const node = faulty.node('n3');
    await faulty.until(() => node.disk.files.paths().some((each) => each.endsWith('.snapshot')));
    const path = node.disk.files.paths().find((each) => each.endsWith('.snapshot')) ?? '';
    // The original bytes are restored, so the restart finds no damage.
    damage.note('n3', { path, position: 100, bytes: node.disk.files.peek(path, 100, 101) ?? new Uint8Array(0) });
    node.kill();
    await faulty.world.settle(node.start());
    await faulty.until(() => node.running?.lifecycle.phase === 'ready');
    await faulty.run(600);
    expect(node.disk.files.paths().includes(path)).toBe(damage.computers.has('n3'));
    await faulty.until(() => !node.disk.files.paths().includes(path));
    await faulty.run(600);
    expect(damage.computers.has('n3')).toBe(false);
  });

  test('no disk is damaged if a group has too few voters to survive it', async () => {
    const pair = await FaultyCluster.started(2);
    for (const kind of ['bit-flip', 'stale-sector', 'misdirected-write', 'garbled-write', 'wipe']) {
      const action = pair.action(kind, on('n1'));
      pair.inject(action);
      await pair.run(1_000);
      pair.heal(action);
      expect(pair.count(kind)).toBe(0);
    }
    expect(pair.node('n1').life).toBe(1);
  });
});
