// The commands of a typed machine, from the caller to the replicas and the followers.
import { toHex } from '@flotilla/bytes/internal';
import { defineMachine } from '@flotilla/machine';
import { decodeValue, encodeValue } from '@flotilla/machine-format/internal';
import { expect, test } from 'vitest';
import { edit, EDIT_STEPS, initialOf } from '../../../4-applications/machine/test/random-edits.js';
import { firstOf, withCluster } from '../test/machine-scene.js';
import * as fc from 'fast-check';
import { NO_KEY } from '@flotilla/client';

const text = (value: unknown) => toHex(encodeValue(value));
const ALONE = { nodes: 1 };

const editor = defineMachine({
  initial: () => ({ text: '', padding: '' }),
  commands: {
    type: (state, letter: string) => (state.text += letter),
    pad: (state, bytes: number) => void (state.padding = 'x'.repeat(bytes)),
    echo: (state, bytes: number) => (state.text += '!').padEnd(bytes),
  },
  queries: { text: (state) => state.text, padding: (state) => state.padding.length },
});

test.each([0, 900])('with records of %i bytes, random commands give the same as on plain objects', (padding) => {
  const machine = defineMachine({ initial: () => initialOf(padding), commands: { edit }, queries: { peek: edit } });
  const step = fc.tuple(
    fc.constantFrom('edit', 'edit', 'edit', 'peek'),
    EDIT_STEPS,
    fc.constantFrom(false, false, false, true),
  );
  return withCluster(machine, async ({ cluster, lead }) => {
    for (const [at, calls] of (
      await fc.sample(fc.array(step, { minLength: 12, maxLength: 12 }), { numRuns: 6 })
    ).entries()) {
      let plain = initialOf(padding);
      for (const [number, [name, steps, fails]] of calls.entries()) {
        if (number === 6) await lead(cluster.names[at % 3]!);
        const copy = decodeValue(encodeValue(plain)) as typeof plain;
        const expected = fails ? 'Error: refused' : text(edit(copy, steps));
        expect(await cluster.of(`${at}`)[name](steps, fails).then(text, String)).toBe(expected);
        if (name === 'edit') plain = copy;
      }
      expect(text(await firstOf(cluster.follow(`${at}`)))).toBe(text(plain));
    }
  });
});

test('calls without await apply in their order across a crash of the leader, and share entries', () =>
  withCluster(editor, async ({ cluster, wait }) => {
    const sentence = 'the quick brown fox jumps over the lazy dog';
    const leader = await cluster.leader('a');
    const calls: Promise<unknown>[] = [cluster.of('a').type('?'), cluster.remove('a')];
    for (const letter of sentence) {
      calls.push(cluster.of('a').type(letter));
      if (letter === 'q') await cluster.crash(leader);
      if (letter === ' ') await wait(30);
    }
    expect((await Promise.all(calls)).at(-1)).toBe(sentence);
    expect((await cluster.client.get('_machine/{a}'))?.version).toBeLessThan(sentence.length / 2);
  }));

test('a call that ends while it waits for its turn is never applied', () =>
  withCluster(editor, async ({ cluster }) => {
    await cluster.of().type('a');
    for (const name of cluster.names) await cluster.crash(name);
    const abort = new AbortController();
    const patient = cluster.of(NO_KEY, { timeoutMs: 60_000 });
    const calls = [
      patient.type('b'),
      cluster.of(NO_KEY, { signal: abort.signal }).type('x'),
      cluster.of(NO_KEY, { timeoutMs: 100 }).type('y'),
      patient.type('c'),
    ];
    abort.abort();
    await expect(calls[1]).rejects.toMatchObject({ code: 'Aborted', outcome: 'definite' });
    await expect(calls[2]).rejects.toMatchObject({ code: 'Timeout', outcome: 'definite' });
    await Promise.all(cluster.names.map((name) => cluster.restart(name)));
    expect(await calls[3]).toBe('abc');
  }));

test('commands run on the proposed state, but nobody sees what rests on a change that is then lost', () => {
  const seen: string[] = [];
  const refuse = (state: { text: string; padding: string }) => {
    seen.push(state.text);
    throw new Error(`saw "${state.text}"`);
  };
  const machine = defineMachine({
    initial: editor.initial,
    commands: { ...editor.commands, refuse },
    queries: editor.queries,
  });
  return withCluster(machine, async ({ cluster, lead }) => {
    const other = await cluster.restart('n3', { machine });
    await lead('n1');
    await cluster.of('a').pad(10_000);
    for (const name of ['n2', 'n3']) cluster.network.cut('n1', name);
    const lost = cluster.of('a', { timeoutMs: 50 }).type('lost');
    const refused = other.of('a').refuse().catch(String);
    await expect(lost).rejects.toMatchObject({ code: 'Timeout' });
    for (let read = 0; read < 6; read++) expect(await cluster.of('a', { consistency: 'stale' }).text()).toBe('');
    await cluster.crash('n1');
    expect([await refused, seen]).toEqual(['Error: saw ""', ['lost', '']]);
  });
});

test('a change that takes many entries applies whole or not at all, and leaves no keys behind', () =>
  withCluster(editor, async ({ cluster }) => {
    const keys = async () => (await cluster.client.range({ prefix: '_machine/' }, { keysOnly: true })).kvs.length;
    await cluster.of('a').pad(1);
    const leader = await cluster.leader('a');
    const watch = cluster.client.watch({ prefix: '_machine/' });
    await watch.started;
    const abort = new AbortController();
    const interrupted = cluster.of('a', { signal: abort.signal }).pad(3_000_000).catch(String);
    await firstOf(watch);
    abort.abort();
    await Promise.all([cluster.crash(leader), interrupted]);
    expect(await keys()).toBeGreaterThan(1);
    expect([await cluster.of('a').padding(), (await firstOf(cluster.follow('a'))).padding]).toEqual([1, 'x']);
    await cluster.of('a').pad(2_000_000);
    expect([await cluster.of('a').padding(), await keys()]).toEqual([2_000_000, 9]);
    await cluster.of('a').pad(0);
    expect((await cluster.of('a').echo(2_000_000)).length).toBe(2_000_000);
    await expect(cluster.of('a').pad(16 * 1_048_576)).rejects.toMatchObject({ code: 'LimitExceeded' });
    await expect(cluster.of('a').echo(3_000_000)).rejects.toMatchObject({ code: 'LimitExceeded' });
    expect([await cluster.of('a').text(), await keys()]).toEqual(['!', 1]);
  }));

test('followers of one key get equal states, which later changes and saves leave as they were', () =>
  withCluster(
    editor,
    async ({ cluster }) => {
      await cluster.of().pad(5_000);
      const followers = [1, 2].map(() => cluster.follow()[Symbol.asyncIterator]());
      const states = [];
      for (let letters = 0; letters < 60; letters++) {
        const [one, other] = await Promise.all(followers.map((follower) => follower.next()));
        expect(one!.value).toEqual(other!.value);
        states.push(one!.value as { text: string });
        await cluster.of().type('a');
      }
      expect((await firstOf(cluster.follow())).text).toHaveLength(60);
      expect(states.map((state) => state.text.length)).toEqual([...states.keys()]);
      expect((await cluster.client.range({ prefix: '_machine/' })).kvs.length).toBeLessThan(40);
    },
    ALONE,
  ));

test('a thrown error keeps the name of its class, its fields, its cause and its line', () => {
  class SoldOut extends RangeError {
    item = 'apple';
  }
  function sellLastApple(): never {
    throw new SoldOut('no apples', { cause: new TypeError('the shelf is empty', { cause: 7 }) });
  }
  return withCluster(
    defineMachine({ initial: () => ({}), commands: { sellLastApple } }),
    async ({ cluster }) => {
      const error = await cluster
        .of()
        .sellLastApple()
        .catch((thrown: Error) => thrown);
      expect(error).toBeInstanceOf(RangeError);
      expect(error).toMatchObject({
        name: 'SoldOut',
        item: 'apple',
        cause: { name: 'TypeError', message: 'the shelf is empty', cause: 7 },
      });
      expect(error.stack).toMatch(/^SoldOut: no apples\n.*sellLastApple.*machine-commands\.test\.ts/);
    },
    ALONE,
  );
});
