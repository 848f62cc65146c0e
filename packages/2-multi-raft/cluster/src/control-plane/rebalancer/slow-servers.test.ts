import { expect, test } from 'vitest';
import { fiveServers } from '../../../test/sample-metadata.js';
import type { CordonReason } from '../metadata/metadata-state.js';
import { SlowServers } from './slow-servers.js';

/** Five servers, whose cordons follow the judgement. The last two hold no replica. */
class Servers {
  readonly cordons = new Map<number, CordonReason>();
  readonly #slow = new SlowServers();
  #nowMs = 0;

  /** Sweeps every 10 s. @param writeMs By server; null: it does not answer */
  run(seconds: number, writeMs: readonly (number | undefined | null)[]): number[] {
    const loads = writeMs.flatMap((ms, at) =>
      ms === null ? [] : { node: at + 1, labels: [], hears: [], cpu: 0, groups: [], writeMs: ms },
    );
    for (const endMs = this.#nowMs + 1_000 * seconds; this.#nowMs < endMs; this.#nowMs += 10_000) {
      const change = this.#slow.judge({ ...fiveServers(1), cordons: this.cordons }, loads, this.#nowMs);
      if (change?.reason !== undefined) this.cordons.set(change.node, change.reason);
      else if (change !== undefined) this.cordons.delete(change.node);
    }
    return [...this.cordons.keys()];
  }
}

const SLOW = [400, 2, 2, 2, 2];
const WELL = [2, 2, 2, 2, 2];

test.each([
  ['all disks are slow', [400, 300, 400, 500, 400], []],
  ['one is slower, but fast enough', [60, 1, 1, 1, 1], []],
  ['no other has written', [400, undefined, undefined, undefined, undefined], []],
  ['two are far slower', [400, 2, 900, 2, 2], [1, 3]],
  ['three are far slower', [400, 2, 900, 2, 9_000], [1, 3]],
  ['two are far slower, and two others are down', [400, 2, 900, null, null], [1]],
])('at most a minority is cordoned, and only for being far slower: %s', (_, writeMs, cordoned) => {
  expect(new Servers().run(120, writeMs)).toEqual(cordoned);
});

test('one slow sweep cordons nobody', () => {
  const servers = new Servers();
  for (let bursts = 0; bursts < 5; bursts++) expect([...servers.run(10, SLOW), ...servers.run(10, WELL)]).toEqual([]);
});

test('a server returns when it has recovered, and must prove that for longer the next time', () => {
  const servers = new Servers();
  const steps = [
    servers.run(30, SLOW),
    servers.run(70, WELL),
    servers.run(30, SLOW),
    servers.run(70, WELL),
    servers.run(60, WELL),
  ];
  expect(steps).toEqual([[1], [], [1], [1], []]);
});

test("the operator's cordons stay, and those of slow servers give way to them", () => {
  const servers = new Servers();
  servers.run(30, SLOW);
  for (const node of [4, 5]) servers.cordons.set(node, 'operator');
  expect(servers.run(300, SLOW)).toEqual([4, 5]);
});

test('servers that are down and hold nothing use up no cordon', () => {
  const servers = new Servers();
  servers.cordons.set(4, 'slow-disk').set(5, 'operator');
  expect(servers.run(30, [400, 2, 2, null, null])).toContain(1);
});
