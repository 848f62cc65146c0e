import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { agreeOnFounding } from './founding-agreement.js';
import type { SeedFinding } from './seed-survey.js';

const FREE: SeedFinding = { kind: 'free', incarnation: 'b' };

/** For each survey until the founding, whether the node had claimed a cluster. The other seed gives `answers`. */
async function claimsDuringSurveys(answers: readonly SeedFinding[]): Promise<boolean[]> {
  const world = new VirtualWorld({ seed: 1 });
  const claims: boolean[] = [];
  let claimed: string | undefined;
  const agreeing = agreeOnFounding({
    runtime: world.createRuntime(),
    settings: { seeds: ['mem://a', 'mem://b'], forceBootstrap: false },
    survey: async () => {
      const answer = answers[claims.length] ?? FREE;
      claims.push(claimed !== undefined);
      return new Map<string, SeedFinding>().set('a', { kind: 'self' }).set('b', answer);
    },
    claim: (clusterId) => (claimed = clusterId),
    waiting: () => undefined,
    signal: new AbortController().signal,
  });
  expect(await world.settle(agreeing)).toMatchObject({ kind: 'found', clusterId: claimed });
  return claims;
}

test('a founder repeats only the survey after its claim if a seed was silent in it', async () => {
  expect(await claimsDuringSurveys([FREE, { kind: 'silent' }, { kind: 'silent' }])).toEqual([false, true, true, true]);
});

test('a founder that has met another founder asks again before it claims', async () => {
  expect(await claimsDuringSurveys([FREE, { kind: 'founding' }])).toEqual([false, true, false, true]);
});
