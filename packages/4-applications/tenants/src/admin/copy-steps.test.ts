import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import type { CopyQuestion, CopyStep } from '../format/file-pieces.js';
import { stepsOfCopy } from './copy-steps.js';

const MORE = { kind: 'pieces', pieces: [{}], record: undefined };

test.each([
  { end: 'its reader leaves', answers: [MORE, MORE], reads: 1, asked: [0, undefined] },
  { end: 'a step fails', answers: [MORE], reads: 2, asked: [0, 1, undefined] },
  { end: 'it must begin anew', answers: [MORE, { kind: 'forgotten' }], reads: 2, asked: [0, 1, undefined] },
  { end: 'it is whole', answers: [MORE, { ...MORE, record: {} }], reads: 2, asked: [0, 1] },
  { end: 'its tenant is missing', answers: [{ kind: 'missing' }], reads: 1, asked: [0] },
])('only an unfinished copy is given up: $end', async ({ answers, reads, asked }) => {
  const questions: CopyQuestion[] = [];
  const steps = stepsOfCopy(new VirtualWorld().createRuntime(), 'a', (question) => {
    questions.push(question);
    const answer = answers[question.step ?? Infinity];
    if (answer === undefined) throw new Error('no answer');
    return Promise.resolve(answer as CopyStep);
  });
  for (let read = 0; read < reads; read++) await Promise.allSettled([steps.next()]);
  await steps.return();
  expect(questions.map(({ step }) => step)).toEqual(asked);
  expect(new Set(questions.map(({ id }) => id)).size).toBe(1);
});
