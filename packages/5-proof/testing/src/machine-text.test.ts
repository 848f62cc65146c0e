import { defineMachine } from '@flotilla/machine';
import { decodeHead } from '@flotilla/machine-format/internal';
import { expect, test, vi } from 'vitest';
import { allOf, withCluster } from '../test/machine-scene.js';
import type { LocalCluster } from './index.js';

const START = 'An answer that is long enough to be appended to. '.repeat(8);
const HEAD = '_machine/{a}';

const chat = defineMachine({
  initial: () => ({ recent: Array.from({ length: 10 }, (_, at) => `message ${at} `.repeat(20)), text: '', file: '' }),
  commands: {
    piece: (state, text: string) => void (state.text += text),
    cut: (state) => void (state.text = '😀'.slice(0, 1)),
    refuse(_state) {
      throw new RangeError('😀'.slice(0, 1));
    },
    reword: ({ recent }, text: string) => void recent.push(recent.pop() + text),
    attach: (state, length: number) => void (state.file = 'x'.repeat(length)),
  },
  queries: { view: ({ recent, text }) => ({ recent, text }) },
  indexes: { byStart: (state) => state.text.slice(0, 1) },
});

type Cluster = LocalCluster<typeof chat>;

async function hasAppends(cluster: Cluster): Promise<boolean> {
  return decodeHead((await cluster.client.get(HEAD))!.value, 0).hasAppends === true;
}

test('a piece costs its size between members, and to the followers of a state and of a query', () =>
  withCluster(chat, async ({ cluster, wait }) => {
    const total = (names: readonly string[], field: 'bytesSent' | 'bytesReceived'): number =>
      names.flatMap((name) => cluster.network.transportsOf(name)).reduce((sum, each) => sum + each.metrics[field], 0);
    const seen = ['', ''];
    const pages = [
      cluster.client.machine<typeof chat>().follow('a'),
      cluster.client.machine<typeof chat>().follow('a', { query: 'view' }),
    ];
    const ends = pages.map((page, at) => page.subscribe(() => void (seen[at] = page.getSnapshot().value?.text ?? '')));
    await cluster.of('a').piece(START);
    await wait(500);
    const before = [total(cluster.names, 'bytesSent'), total(['client'], 'bytesReceived')];
    // Some pieces end within an emoji.
    const pieces = Array.from({ length: 400 }, (_, at) => `${at}😀`)
      .join('')
      .match(/[^]{1,4}/g)!;
    for (const piece of pieces) await Promise.all([cluster.of('a').piece(piece), wait(20)]);
    await wait(100);
    const toPages = total(['client'], 'bytesReceived') - before[1]!;
    expect(seen).toEqual([START + pieces.join(''), START + pieces.join('')]);
    expect((total(cluster.names, 'bytesSent') - before[0]! - toPages) / pieces.length).toBeLessThan(1_100);
    expect(toPages / pieces.length).toBeLessThan(2 * 250);
    for (const end of ends) end();
    for (const name of cluster.names) await cluster.crash(name);
    await Promise.all(cluster.names.map((name) => cluster.restart(name)));
    expect((await cluster.of('a').view()).text).toBe(seen[0]);
  }));

test('half an emoji is stored, found and thrown', () =>
  withCluster(
    chat,
    async ({ cluster }) => {
      await cluster.of('a').cut();
      await cluster.of('b').piece('😀');
      await cluster.of('c').piece('\ud83e');
      expect((await cluster.of('a').view()).text).toBe('\ud83d');
      expect(await allOf(cluster.machine().find('byStart', { equals: '\ud83d' }))).toEqual(['a', 'b']);
      await expect(cluster.of('a').refuse()).rejects.toMatchObject({ message: '\ud83d' });
    },
    { nodes: 1 },
  ));

test('text that is added to a popped item, which is pushed again, is stored as what was added', () =>
  withCluster(chat, async ({ cluster }) => {
    for (const text of ['x'.repeat(10_000), 'y']) await cluster.of('a').reword(text);
    expect(await hasAppends(cluster)).toBe(true);
    expect((await cluster.of('a').view()).recent[9]).toMatch(/^message.*xy$/);
  }));

const failing = defineMachine({
  initial: () => ({ messages: [] as string[] }),
  commands: {
    start() {
      this.effect('refuse', [], { attempts: 1, failed: 'note' });
      this.effect('succeed', [], { done: 'refuse' });
    },
    note: ({ messages }, { message }: { message: string }) => void messages.push(message),
    refuse() {
      throw new Error('\ud83d');
    },
  },
  effects: { refuse: () => Promise.reject(new Error('\ud83d')), succeed: async () => undefined },
});

test('a failure with half an emoji is stored', () =>
  withCluster(
    failing,
    async ({ cluster, wait }) => {
      using _printed = vi.spyOn(console, 'error').mockReturnValue();
      await cluster.of('a').start();
      await wait(2_000);
      expect((await cluster.machine().show('a'))?.state).toEqual({ messages: ['\ud83d'] });
      const work = await allOf(cluster.machine().listWork({ state: 'failed' }));
      expect(work.map(({ error }) => error?.message)).toEqual(['\ud83d']);
    },
    { nodes: 1, config: { numGroups: 1 } },
  ));
