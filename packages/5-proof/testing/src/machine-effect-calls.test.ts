import { defineMachine, type EffectContext } from '@flotilla/machine';
import { expect, test, vi } from 'vitest';
import { withCluster } from '../test/machine-scene.js';

const chat = defineMachine({
  keyed: true,
  initial: () => ({ text: '', id: '', heard: [] as unknown[] }),
  commands: {
    ask(state) {
      state.id = this.effect('model', [], { done: 'answered', failed: 'gaveUp', attempts: 2 });
    },
    tell(_state) {
      this.effect('model', []);
    },
    piece(state, text: string) {
      if (text === 'bad') throw new RangeError('a bad piece');
      state.text += text;
    },
    stop(state) {
      this.cancel(state.id);
    },
    answered(state, result: unknown) {
      state.heard.push([result, state.text, this.resultLost]);
    },
    gaveUp: (state, failure: Error) => void state.heard.push([failure.name, state.text]),
  },
  queries: { text: (state) => state.text, heard: (state) => state.heard },
  effects: { model: async (): Promise<unknown> => undefined },
});

type Attempt = EffectContext & {
  readonly instance: { piece(text: string): Promise<void>; text(): Promise<string>; stop(): Promise<void> };
  readonly resolve: (result?: unknown) => void;
  readonly reject: (error: unknown) => void;
};

/** Each attempt waits for the test. */
function held(): { attempts: Attempt[]; options: { effects: { model: never }; nodes?: number } } {
  vi.spyOn(console, 'error').mockImplementation(() => undefined);
  const attempts: Attempt[] = [];
  function model(this: Attempt): Promise<unknown> {
    return new Promise((resolve, reject) => void attempts.push({ ...this, resolve, reject }));
  }
  return { attempts, options: { effects: { model: model as never } } };
}

const ABORTED = { code: 'Aborted', outcome: 'definite' };

test('pieces need not wait, keep their order through changes of the leader, and come before done', () => {
  const { attempts, options } = held();
  return withCluster(
    chat,
    async ({ cluster, wait, lead }) => {
      await lead('n1');
      await cluster.of('a').ask();
      await wait(50);
      const pieces = Array.from({ length: 900 }, (_, at) => `${at} `);
      for (const [at, piece] of pieces.entries()) {
        void attempts[0]!.instance.piece(piece);
        if (at % 300 === 100) await lead(at === 400 ? 'n3' : 'n2');
      }
      const read = attempts[0]!.instance.text();
      attempts[0]!.resolve('r');
      await cluster.idle();
      expect(await read).toBe(pieces.join(''));
      expect(await cluster.of('a').heard()).toEqual([['r', pieces.join(''), false]]);
      await expect(attempts[0]!.instance.piece('late')).rejects.toMatchObject(ABORTED);
    },
    options,
  );
});

test('a replaced attempt changes nothing, also by its result, and the next one reads where it ended', () => {
  const { attempts, options } = held();
  return withCluster(
    chat,
    async ({ cluster, wait, lead }) => {
      await lead('n1');
      await cluster.of('a').ask();
      await wait(50);
      await attempts[0]!.instance.piece('one ');
      cluster.network.isolate('n1');
      attempts[0]!.resolve('first');
      await cluster.until('a second attempt', () => attempts.length === 2);
      expect(await attempts[1]!.instance.text()).toBe('one ');
      cluster.network.rejoin('n1');
      await wait(5_000);
      await attempts[1]!.instance.piece('two');
      attempts[1]!.resolve('second');
      await cluster.idle();
      expect(await cluster.of('a').heard()).toEqual([['second', 'one two', false]]);
    },
    options,
  );
});

test('a piece that was on its way when its attempt was replaced is refused', () => {
  const { attempts, options } = held();
  return withCluster(
    chat,
    async ({ cluster, wait, lead }) => {
      await lead('n1');
      await cluster.of('a').ask();
      await wait(50);
      await attempts[0]!.instance.piece('one');
      cluster.network.isolate('n1');
      const late = attempts[0]!.instance.piece(' late').catch((error: unknown) => error);
      await cluster.until('a second attempt', () => attempts.length === 2);
      cluster.network.rejoin('n1');
      expect(await late).toMatchObject({ code: 'Aborted' });
      await wait(5_000);
      expect(await cluster.of('a').text()).toBe('one');
    },
    options,
  );
});

test('the pieces after a cancel are refused, also in the same batch', () => {
  const { attempts, options } = held();
  return withCluster(
    chat,
    async ({ cluster, wait }) => {
      await cluster.of('a').ask();
      await wait(50);
      const { instance } = attempts[0]!;
      const calls = [instance.piece('a'), instance.piece('b'), instance.stop(), instance.piece('c')];
      expect((await Promise.allSettled(calls)).at(-1)).toMatchObject({ reason: { code: 'Aborted' } });
      expect(await cluster.of('a').text()).toBe('ab');
    },
    { ...options, nodes: 1 },
  );
});

test.each(['ask', 'tell'] as const)(
  'after %s and a removal, an effect reaches no successor, and leaves no work',
  (name) => {
    const { attempts, options } = held();
    return withCluster(
      chat,
      async ({ cluster, wait }) => {
        await cluster.of('a')[name]();
        await wait(50);
        const { instance, reject } = attempts[0]!;
        await cluster.remove('a');
        await expect(instance.piece('old')).rejects.toMatchObject(ABORTED);
        expect(await cluster.machine().show('a')).toBeUndefined();
        await cluster.of('a').piece('new');
        await expect(instance.text()).rejects.toMatchObject(ABORTED);
        await instance.piece('old').catch(reject);
        await wait(5_000);
        expect([attempts.length, await cluster.of('a').text()]).toEqual([1, 'new']);
        expect((await cluster.client.range({ prefix: '_machine/' })).kvs).toHaveLength(1);
      },
      { ...options, nodes: 1 },
    );
  },
);

test('an effect that never had its instance goes on, and an error of its own gets another attempt', () => {
  const { attempts, options } = held();
  return withCluster(
    chat,
    async ({ cluster, wait }) => {
      await cluster.of('a').tell();
      await cluster.remove('a');
      await wait(50);
      for (const piece of ['a', 'b']) void attempts[0]!.instance.piece(piece);
      await wait(500);
      expect(attempts[0]!.signal.aborted).toBe(false);
      attempts[0]!.reject(new Error('the mail service is busy'));
      await wait(5_000);
      expect(attempts).toHaveLength(2);
    },
    { ...options, nodes: 1 },
  );
});

test('a piece that fails unseen ends its attempt before the next one is stored, and one that is caught does not', () => {
  const { attempts, options } = held();
  return withCluster(
    chat,
    async ({ cluster, wait }) => {
      await cluster.of('a').ask();
      await wait(50);
      await expect(attempts[0]!.instance.piece('bad')).rejects.toThrow(RangeError);
      for (const piece of ['a', 'b', 'bad', 'c']) void attempts[0]!.instance.piece(piece).then(String).finally(String);
      await cluster.until('a second attempt', () => attempts.length === 2);
      expect(attempts[0]!.signal.reason).toMatchObject({ name: 'RangeError' });
      for (const piece of [Symbol('unstorable') as never, 'd']) void attempts[1]!.instance.piece(piece);
      attempts[1]!.resolve();
      await cluster.idle();
      expect(await cluster.of('a').heard()).toEqual([['FlotillaError', 'ab']]);
    },
    { ...options, nodes: 1 },
  );
});

test.each([
  ['throws', 'bad', 'RangeError'],
  ['cannot be stored', Symbol('unstorable'), 'FlotillaError'],
])('a piece that %s takes with it those made before the effect saw that', (_, bad, name) => {
  const { attempts, options } = held();
  return withCluster(
    chat,
    async ({ cluster, wait }) => {
      await cluster.of('a').ask();
      await wait(50);
      const { instance, signal } = attempts[0]!;
      const calls = ['a', 'b', bad, 'c', 'd'].map((piece) => instance.piece(piece as string).then(() => 'stored'));
      await expect(Promise.all(calls)).rejects.toMatchObject({ name });
      await instance.piece('!');
      await expect(calls[4]).rejects.toMatchObject(ABORTED);
      expect([await instance.text(), signal.aborted]).toEqual(['ab!', false]);
    },
    { ...options, nodes: 1 },
  );
});

test('an effect that has thrown stores no later piece, and its error counts', () => {
  const { attempts, options } = held();
  return withCluster(
    chat,
    async ({ cluster, wait }) => {
      await cluster.of('a').ask();
      await wait(50);
      cluster.network.setLatency(10);
      const { instance, reject } = attempts[0]!;
      for (let at = 0; at < 100; at++) {
        void instance.piece('x');
        if (at === 2) reject(Object.assign(new RangeError('forbidden'), { retry: false }));
        await wait(5);
      }
      await cluster.idle();
      expect(await cluster.of('a').heard()).toEqual([['RangeError', 'xxx']]);
    },
    options,
  );
});

test('of too many pieces at once, those within the limit are stored', () => {
  const { attempts, options } = held();
  return withCluster(
    chat,
    async ({ cluster, wait }) => {
      await cluster.of('a').ask();
      await wait(50);
      for (let at = 0; at < 10_100; at++) void attempts[0]!.instance.piece('x');
      await cluster.until('a second attempt', () => attempts.length === 2);
      expect(attempts[0]!.signal.reason).toMatchObject({ code: 'Overloaded' });
      expect(await cluster.of('a').text()).toHaveLength(10_000);
    },
    { ...options, nodes: 1 },
  );
});

test('the calls of an effect name the version that ordered it', () => {
  const { attempts, options } = held();
  const next = defineMachine({
    previous: chat,
    keyed: true,
    migrate: ({ text }) => ({ text }),
    initial: () => ({ text: '' }),
    commands: {
      piece(state) {
        state.text += `${this.argumentsVersion} `;
      },
    },
    queries: {
      text(state) {
        return state.text + this.argumentsVersion;
      },
    },
  });
  return withCluster(
    chat,
    async ({ cluster, wait }) => {
      await cluster.of('a').ask();
      await wait(50);
      await cluster.restart('n1', { machines: { default: next } });
      await cluster.until('a second attempt', () => attempts.length === 2);
      await attempts[1]!.instance.piece('');
      expect(await attempts[1]!.instance.text()).toBe('1 1');
    },
    { ...options, nodes: 1 },
  );
});

test('a keyed machine refuses calls without a key', () =>
  withCluster(
    chat,
    async ({ cluster }) => {
      for (const call of [() => cluster.of().piece('a'), () => cluster.of().text()])
        await expect(call()).rejects.toMatchObject({ code: 'InvalidArgument', details: { argument: 'key' } });
    },
    { nodes: 1 },
  ));
