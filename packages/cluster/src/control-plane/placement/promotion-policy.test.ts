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
  return { learners: new ReadyLearners({ call }), questions };
}

test('a learner gets one catch-up request at a time, and each answer is used once', async () => {
  const { learners, questions } = asking();
  expect([learners.isReady(1, 4), learners.isReady(1, 4)]).toEqual([false, false]);
  expect(questions).toHaveLength(1);
  questions[0]?.resolve(undefined as never);
  await Promise.resolve();
  expect([learners.isReady(2, 4), learners.isReady(1, 4), learners.isReady(1, 4)]).toEqual([false, true, false]);
});

test('a catch-up request is retried after a timeout, and other failures do not block the move', async () => {
  const { learners, questions } = asking();
  learners.isReady(1, 4);
  questions[0]?.reject(new FlotillaError('Timeout', { message: 'slow', details: { operation: 'catch up', ms: 1 } }));
  await Promise.resolve();
  expect(learners.isReady(1, 4)).toBe(false);
  questions[1]?.reject(new Error('unknown request'));
  await Promise.resolve();
  expect(learners.isReady(1, 4)).toBe(true);
});
