import { defineMachine } from '@flotilla/machine';
import { expect, onTestFinished, test, vi } from 'vitest';
import { withCluster } from '../test/machine-scene.js';

let send: (text: string) => void;
let signal: AbortSignal;

const chat = defineMachine({
  initial: () => ({ text: '', id: '', failure: '' }),
  commands: {
    ask(state) {
      state.id = this.effect('model', [], { failed: 'gaveUp', attempts: 1 });
    },
    piece(state, text: string) {
      if (text === 'bad') throw new RangeError('a bad piece');
      state.text += text;
    },
    stop(state) {
      this.cancel(state.id);
    },
    gaveUp: (state, failure: Error) => void (state.failure = failure.name),
  },
  queries: { all: ({ text, failure }) => [text, failure] },
  effects: {
    model() {
      ({ signal } = this);
      const onData = async (text: string): Promise<void> => {
        await this.instance.piece(text);
      };
      send = (text) => void onData(text);
      return new Promise<void>(() => undefined);
    },
  },
});

test.for([
  ['stop', ''],
  ['bad', 'RangeError'],
])('after %s, a piece that is refused in an async callback ends the attempt, and not the process', ([end, failure]) => {
  vi.spyOn(console, 'error').mockReturnValue();
  const unhandled = vi.fn<() => void>();
  process.on('unhandledRejection', unhandled);
  onTestFinished(() => void process.off('unhandledRejection', unhandled));
  return withCluster(chat, async ({ cluster, wait }) => {
    await cluster.of('a').ask();
    for (const text of ['one', end!, 'late', 'later']) {
      await wait(100);
      if (text === 'stop') await cluster.of('a').stop();
      else send(text);
      await new Promise(setImmediate);
    }
    await wait(100);
    expect([await cluster.of('a').all(), signal.aborted]).toEqual([['one', failure], true]);
    expect(unhandled).not.toHaveBeenCalled();
  });
});
