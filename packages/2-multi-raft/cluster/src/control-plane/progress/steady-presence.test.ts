import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { fiveServers } from '../../../test/sample-metadata.js';
import { SteadyPresence } from './steady-presence.js';

/** What node 1 sees of the other four. The first three vote in group 0. */
class Observer {
  readonly world = new VirtualWorld({ seed: 1 });
  readonly runtime = this.world.createRuntime();
  readonly #away = new Set<number>();
  readonly view = { state: fiveServers(1) };
  readonly presence = new SteadyPresence({
    runtime: this.runtime,
    config: { electionTimeoutMs: 500 },
    view: this.view,
    peers: { isAlive: (node) => !this.#away.has(node) },
  });

  stayMs = 2_000;

  /** After their stay, the nodes leave one after the other, and return after a second. */
  async outage(...nodes: number[]): Promise<void> {
    await this.world.advance(this.stayMs);
    for (const kind of ['peer-dead', 'peer-alive'] as const) {
      for (const node of nodes) {
        if (!this.#away.delete(node)) this.#away.add(node);
        this.presence.reconcile({ changes: [{ kind, node }], nowMs: this.runtime.now() });
      }
      if (kind === 'peer-dead') await this.world.advance(1_000);
    }
  }

  secondsUntilTrusted(node: number): number {
    return Math.round((this.presence.unsteady().get(node)?.trustedInMs ?? 0) / 1_000);
  }
}

test('a server must stay longer after each outage but the first, until those are long ago', async () => {
  const observer = new Observer();
  const waits = [];
  for (const quietMs of [0, 0, 0, 60_000, 0, 0, 0, 0, 0, 1_900_000]) {
    await observer.world.advance(quietMs);
    await observer.outage(4);
    waits.push(observer.secondsUntilTrusted(4));
  }
  expect(waits).toEqual([0, 10, 20, 40, 80, 160, 320, 600, 600, 0]);
});

test('a server that only seems alive for a moment has one long outage', async () => {
  const observer = Object.assign(new Observer(), { stayMs: 500 });
  for (let times = 0; times < 11; times++) await observer.outage(4);
  expect(observer.presence.unsteady().get(4)).toEqual({ forMs: 15_000, trustedInMs: 10_000 });
});

test('nobody is blamed for the outages of the observer', async () => {
  const observer = new Observer();
  for (let times = 0; times < 5; times++) await observer.outage(2, 3);
  expect(observer.presence.unsteady().size).toBe(0);
});

test('at most a minority is unsteady', async () => {
  const observer = new Observer();
  const sizes = [];
  for (const node of [3, 4, 5]) {
    for (let times = 0; times < 3; times++) await observer.outage(node);
    sizes.push(observer.presence.unsteady().size);
  }
  expect(sizes).toEqual([1, 2, 0]);
});

test('outages under a cordon with an end do not count', async () => {
  const observer = new Observer();
  observer.view.state = { ...observer.view.state, cordonEnds: new Map([[4, 1e12]]) };
  for (let count = 0; count < 3; count++) await observer.outage(4);
  expect(observer.secondsUntilTrusted(4)).toBe(0);
});
