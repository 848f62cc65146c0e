import { FlotillaError } from '@flotilla/errors';
import { expect, test } from 'vitest';
import { ReadyLearners } from './promotion-policy.js';

function asking() {
  const questions: PromiseWithResolvers<never>[] = [];
  const call = () => {
    const question = Promise.withResolvers<never>();
    questions.push(question);
    return question.promise;
  };
  const clock = { ms: 0 };
  return { learners: new ReadyLearners({ call }, { now: () => clock.ms }), questions, clock };
}

test('a learner gets one catch-up request at a time, and each answer is used once', async () => {
  const { learners, questions } = asking();
  expect([learners.isReady(1, 4), learners.isReady(1, 4)]).toEqual([false, false]);
  expect(questions).toHaveLength(1);
  questions[0]?.resolve(undefined as never);
  await Promise.resolve();
  expect([learners.isReady(2, 4), learners.isReady(1, 4), learners.isReady(1, 4)]).toEqual([false, true, false]);
});

test.for([
  ['Timeout', false],
  ['GroupNotFound', false],
  ['MalformedFrame', true],
] as const)('after the error %s, a learner counts as ready: %s', async ([code, isReady]) => {
  const { learners, questions } = asking();
  learners.isReady(1, 4);
  questions[0]?.reject(new FlotillaError(code, { message: code, details: {} as never }));
  await Promise.resolve();
  expect([learners.isReady(1, 4), questions.length]).toEqual([isReady, isReady ? 1 : 2]);
});

test('an answer that a cancelled move has left does not count for the next move', async () => {
  const { learners, questions, clock } = asking();
  learners.isReady(1, 4);
  questions[0]?.resolve(undefined as never);
  await Promise.resolve();
  clock.ms = 60_000;
  expect([learners.isReady(1, 4), questions.length]).toEqual([false, 2]);
});
