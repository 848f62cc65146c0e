import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { steppedRuntime } from '../../../1-basics/runtime/test/stepped-runtime.js';
import { until } from '../../../1-basics/runtime/test/real-io.js';
import {
  ClusterNode,
  type Command,
  decodeSessionResult,
  encodeSessionEnvelope,
  type ForkedState,
  openNodeStorage,
  type PinnedSnapshot,
  SessionStateMachine,
  type Split,
  type StateMachine,
  vshardOfKey,
} from '../src/index.js';
import { MemoryNetwork } from '../src/testing.js';

const decode = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

function pinned(keys: readonly string[]): PinnedSnapshot {
  const bytes = encode(JSON.stringify(keys));
  return {
    async *read() {
      yield bytes;
    },
    release: () => undefined,
  };
}

/** A list of keys. Each command appends one, and returns the whole list. */
class Keys implements StateMachine {
  #keys: string[] = [];

  apply(commands: readonly Command[]): readonly Uint8Array[] {
    return commands.map(({ data }) => {
      this.#keys.push(decode(data));
      return encode(this.#keys.join(' '));
    });
  }

  fork({ vshards }: Split): ForkedState {
    const leaving = this.#keys.filter((key) => vshards.includes(vshardOfKey(key)));
    this.#keys = this.#keys.filter((key) => !leaving.includes(key));
    return pinned(leaving);
  }

  snapshot(): PinnedSnapshot {
    return pinned(this.#keys);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    let text = '';
    for await (const chunk of chunks) text += decode(chunk);
    this.#keys = JSON.parse(text) as string[];
  }
}

test('a group splits if its state machine is wrapped in the SessionStateMachine of flotilla', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'flotilla-split-'));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  await using runtime = steppedRuntime();
  await using node = await ClusterNode.start({
    config: { listen: ['mem://a:1'], seeds: ['mem://a:1'], founders: 1, numGroups: 1 },
    transports: [new MemoryNetwork({ runtime }).transport('a')],
    runtime,
    storage: await openNodeStorage({ folder }),
    stateMachine: () => new SessionStateMachine(new Keys()),
  });
  await node.whenReady();
  const append = async (key: string): Promise<string> => {
    const vshard = vshardOfKey(key);
    await until(() => node.leaderForVshard(vshard) === node.nodeId);
    const { result } = await node.proposeToVshard(
      vshard,
      encodeSessionEnvelope({ kind: 'bare', command: encode(key) }),
    );
    return decode(decodeSessionResult(result));
  };
  await append('{a}1');
  expect(await append('{b}1')).toBe('{a}1 {b}1');

  await node.split(1, { vshards: [vshardOfKey('b')] });

  expect([await append('{a}2'), await append('{b}2')]).toEqual(['{a}1 {a}2', '{b}1 {b}2']);
});

test('vshardOfKey takes text or bytes, and refuses anything else', () => {
  expect(vshardOfKey('{user:7}/name')).toBe(vshardOfKey(encode('user:7')));
  expect(() => vshardOfKey(7 as never)).toThrow('key must be a string or a Uint8Array');
});
