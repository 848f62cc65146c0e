// State machines whose `apply` and `query` return promises.
import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { expect, test } from 'vitest';
import type { Command, RunningQuery, RaftNodeOptions, StateMachine } from '../src/index.js';
import { DiskMachine } from './world/disk-machine.js';
import { Members } from './world/disk-members.js';

const forever = (): Promise<never> => new Promise(() => undefined);

/** Three members on disk. `pause` runs after each command of a batch, and in each query. */
class Engines extends Members {
  pause: (id: number, call: 'apply' | 'query', signal?: AbortSignal) => unknown = () => undefined;

  override start(id: number, options: Partial<RaftNodeOptions> = {}) {
    const inner = new DiskMachine(this.disk(id));
    let isApplying = false;
    const atRest = <T>(result: T): T => (expect(isApplying).toBe(false), result);
    const stateMachine: StateMachine = {
      apply: async (commands: readonly Command[]) => {
        isApplying = atRest(true);
        const results: Uint8Array[] = [];
        try {
          for (const command of commands) {
            results.push(...inner.apply([command]));
            await this.pause(id, 'apply');
          }
        } finally {
          isApplying = false;
        }
        return results;
      },
      query: async (_question: Uint8Array, { signal }: RunningQuery) => {
        await atRest(this.pause(id, 'query', signal));
        return atRest(inner.query());
      },
      open: (replica) => ((isApplying = false), inner.open(replica)),
      checkpoint: (record) => atRest(inner).checkpoint(record),
      snapshot: () => atRest(inner).snapshot(),
      restore: (chunks) => atRest(inner).restore(chunks),
      close: () => inner.close(),
    };
    return super.start(id, { stateMachine, ...options });
  }

  static async running(options: Partial<RaftNodeOptions> = {}): Promise<Engines> {
    const world = new Engines();
    for (const id of [1, 2, 3]) await world.start(id, options);
    const { node } = await world.awaitLeader(1);
    if (node.id !== 1) await world.settle(node.transferLeadership(1));
    await world.write(3);
    return world;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#clock.setTimer(ms, resolve));
  }

  readonly #clock = this.virtual.createRuntime();

  call(id: number, text: string, timeoutMs = 60_000) {
    return this.node(id).node.call(utf8Encode(text), { timeoutMs });
  }

  async texts(id: number, timeoutMs = 60_000): Promise<string[]> {
    return utf8Decode(await this.node(id).node.query(new Uint8Array(0), { timeoutMs })).split(',');
  }
}

test('commands, queries and checkpoints never overlap, and each query shows what was acknowledged', async () => {
  const world = await Engines.running();
  world.pause = (id) => world.sleep(id * 7);
  const client = async (name: number) => {
    for (let at = 0; at < 10; at++) {
      await world.call(1 + (name % 3), `${name}/${at}`);
      expect(await world.texts(1 + (at % 3))).toContain(`${name}/${at}`);
    }
  };
  await world.settle(Promise.all([0, 1, 2, 3, 4, 5].map(client)));
  const texts = await world.settle(world.texts(1));
  expect([texts.length, new Set(texts).size]).toEqual([63, 63]);
  world.written.splice(0, Infinity, ...texts);
  for (const id of [2, 3]) await world.caughtUp(id);
});

test('a stop in the middle of a batch writes no checkpoint, and does not wait for ever', async () => {
  const world = await Engines.running();
  world.pause = (id) => id === 3 && forever();
  await world.write(1);
  await world.node(3).stop();
  expect(world.disk(3).machine().phase).toBe('closed');
  world.pause = () => undefined;
  await world.start(3);
  await world.caughtUp(3);
});

test('a rejection stops the replica, which is reopened from its checkpoint', async () => {
  const world = await Engines.running();
  let failures = 1;
  world.pause = (id) => id === 3 && failures-- > 0 && Promise.reject(new Error('EIO'));
  await world.write(2);
  expect(world.failures.splice(0)).toEqual([expect.stringContaining('EIO')]);
  await world.caughtUp(3);
});

test.for(['apply', 'query'] as const)('a leader whose %s hangs says so, and hands over', async (hanging) => {
  const world = await Engines.running();
  const { promise, resolve } = Promise.withResolvers<void>();
  world.pause = (id, call) => id === 1 && call === hanging && promise;
  const early = world.texts(1, 1_000).catch(({ code }) => code);
  await world.virtual.advance(100);
  await world.settle(world.call(2, 'late'));
  world.written.push('late');
  expect(await early).toEqual(hanging === 'query' ? 'Timeout' : world.written.slice(0, 3));
  expect(world.node(1).node.status()).toMatchObject({ stuck: true, role: 'follower' });
  expect(await world.settle(world.texts(1))).toEqual(world.written);
  resolve();
  await world.caughtUp(1);
  expect(world.node(1).node.status().stuck).toBeUndefined();
});

test('a follower that hangs takes no more entries, and restores a snapshot only after its batch', async () => {
  const world = await Engines.running({ limits: { proposalsPendingMax: 2 } });
  const { promise, resolve } = Promise.withResolvers<void>();
  world.pause = (id) => id === 3 && promise;
  const { lastIndex } = world.node(3).node.status();
  await world.write(12);
  expect(world.node(3).node.status().lastIndex).toBeLessThan(lastIndex + 11);
  await world.write(30);
  await world.virtual.advance(5_000);
  expect(world.disk(3).machine().state.restores).toBe(0);
  resolve();
  await world.caughtUp(3);
  expect(world.disk(3).machine().state.restores).toBeGreaterThan(0);
});

test('a leader with a slow machine refuses commands before they fill the memory of its node', async () => {
  const world = await Engines.running({ limits: { nodeLogBytesMax: 400_000 } });
  world.pause = (id) => id === 1 && forever();
  const codes: string[] = [];
  for (let at = 0; at < 8; at++) {
    void world
      .node(1)
      .node.submit(new Uint8Array(10_000).fill(97))
      .catch(({ code }) => codes.push(code));
    await world.virtual.advance(100);
  }
  expect(codes).toEqual(['Overloaded', 'Overloaded', 'Overloaded']);
});

test('a query that ends early because its member stops gives no answer', async () => {
  const world = await Engines.running();
  world.pause = (_, call, signal) => call === 'query' && new Promise((end) => signal?.addEventListener('abort', end));
  const answer = world.texts(2).catch(({ code }) => code);
  await world.virtual.advance(500);
  await world.node(2).stop();
  expect(await answer).toBe('NotReady');
});

test('a query ends when its caller gives up, so that commands go on', async () => {
  const world = await Engines.running();
  world.pause = (_, call, signal) => call === 'query' && new Promise((end) => signal?.addEventListener('abort', end));
  expect(await world.settle(world.texts(1, 1_000).catch(({ code }) => code))).toBe('Timeout');
  await world.settle(world.call(1, 'next', 1_000));
});

test('a follower that is held up gets a long answer from the leader, which computes it once', async () => {
  const world = await Engines.running();
  let queries = 0;
  world.pause = (id, call) => (call === 'query' ? (queries++, world.sleep(6_000)) : id === 3 && forever());
  await world.write(1);
  expect([await world.settle(world.texts(3)), queries]).toEqual([world.written, 1]);
});

test('a query through a leader that hangs follows the handover', async () => {
  const world = await Engines.running();
  world.pause = (id, call) => id === 1 && call === 'apply' && forever();
  world.call(2, 'late').catch(() => undefined);
  await world.virtual.advance(500);
  expect(await world.settle(world.texts(1))).toEqual([...world.written, 'late']);
});
