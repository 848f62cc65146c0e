import { expect, test } from 'vitest';
import { type TurnSources, turnsOf } from './host-turn.js';
import { realTimers } from './real-timers.js';

function unsupported(): never {
  throw new Error('not supported in this runtime');
}

class MicrotaskChannel {
  readonly port1 = { onmessage: null as (() => void) | null, postMessage: unsupported };
  readonly port2 = { onmessage: null, postMessage: () => queueMicrotask(() => this.port1.onmessage?.()) };
}

test.for<[string, Partial<TurnSources>]>([
  ['has only timers', {}],
  ['has sources that throw', { setImmediate: unsupported, MessageChannel: unsupported as never }],
  ['delivers messages in microtasks', { MessageChannel: MicrotaskChannel }],
  ['runs immediates as microtasks', { setImmediate: (callback) => queueMicrotask(callback) }],
])('turns come in order and after all microtasks on a host that %s', async ([, sources]) => {
  const turn = turnsOf({ setTimeout: realTimers.setTimeout, ...sources });
  for (const _ of ['while the source is chosen', 'afterwards']) {
    const seen: string[] = [];
    turn(() => seen.push('first'));
    const second = new Promise((resolve) => turn(() => resolve(seen.push('second'))));
    for (let round = 0; round < 200; round++) await Promise.resolve();
    seen.push('microtasks');
    await second;
    expect(seen).toEqual(['microtasks', 'first', 'second']);
  }
});
