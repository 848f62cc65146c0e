import { expect, test } from 'vitest';
import type { ConsoleData, ConsoleStatus } from './console-data.js';
import { standingOf } from './standing.js';

function dataOf(state: string, kinds: readonly string[], lifecycle = 'ready'): ConsoleData {
  const problems = kinds.map((kind) => ({ kind, severity: state, message: kind, advice: `mend ${kind}`, groups: [] }));
  const status = { lifecycle, health: { state, problems, healing: ['it heals'] } } as unknown as ConsoleStatus;
  return { status, waitsFor: '', metrics: [] };
}

test.each<[string, ConsoleData | undefined, string | undefined]>([
  ['asking', undefined, undefined],
  ['silent', dataOf('healthy', []), 'no answer'],
  ['starting', dataOf('degraded', ['connecting']), undefined],
  ['starting', dataOf('unavailable', ['no_cluster'], 'joining'), undefined],
  ['unavailable', dataOf('unavailable', ['no_quorum', 'connecting']), undefined],
  ['unavailable', dataOf('unavailable', ['no_cluster'], 'failed'), undefined],
])('only what is known becomes a verdict: %s, case %#', (kind, data, silence) => {
  expect(standingOf(data, silence).kind).toBe(kind);
});

test('each problem comes with its advice, which equal ones share, and the healing follows', () => {
  expect(standingOf(dataOf('degraded', ['a', 'b', 'a']), undefined).more).toEqual([
    { findings: ['a', 'a'], advice: 'mend a' },
    { findings: ['b'], advice: 'mend b' },
    { findings: ['it heals'] },
  ]);
});
