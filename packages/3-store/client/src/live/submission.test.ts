import { invalidArgument, notReady, timedOut } from '@flotilla/errors/internal';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { submissionOn } from './submission.js';

const UNKNOWN = timedOut('put', 1);
const REUSED = invalidArgument('idempotencyKey', 'used for another call');
const REFUSED = invalidArgument('value', 'too long');

/** A submission whose calls fail with the given errors, and then succeed. `keys` numbers their idempotency keys. */
function failingWith(...errors: unknown[]) {
  const world = new VirtualWorld({ seed: 1 });
  const sent: string[] = [];
  const save = submissionOn(world.createRuntime(), (_: unknown, { idempotencyKey }) => {
    sent.push(idempotencyKey);
    return errors.length > 0 ? Promise.reject(errors.shift() as Error) : 'stored';
  });
  return { world, save, keys: () => sent.map((key) => [...new Set(sent)].indexOf(key)) };
}

test.for([
  { after: 'a success', errors: [], keys: [0, 1, 2], mayBeApplied: false },
  { after: 'a refusal', errors: [REFUSED, REFUSED], keys: [0, 1, 2], mayBeApplied: false },
  { after: 'a thrown text', errors: ['no', 'no'], keys: [0, 1, 2], mayBeApplied: false },
  { after: 'an unknown outcome', errors: [UNKNOWN], keys: [0, 0, 1], mayBeApplied: false },
  { after: 'a repeat that was never sent', errors: [UNKNOWN, notReady('down')], keys: [0, 0, 0], mayBeApplied: true },
  { after: 'a key that another call has used', errors: [UNKNOWN, REUSED], keys: [0, 0, 1], mayBeApplied: false },
  { after: 'an error of the program', errors: [UNKNOWN, new TypeError()], keys: [0, 0, 0], mayBeApplied: true },
  { after: 'a failed fetch', errors: [new TypeError(), new TypeError()], keys: [0, 0, 0], mayBeApplied: false },
])('the same input has the keys $keys after $after', async ({ errors, keys, mayBeApplied }) => {
  const { save, keys: used } = failingWith(...errors);
  for (let count = 0; count < 2; count++) await save.submit({ text: 'a' });
  expect(save.mayBeApplied).toBe(mayBeApplied);
  expect([await save.submit({ text: 'a' }), save.result, used()]).toEqual([true, 'stored', keys]);
});

test('another input gets another key, also if the same object was edited', async () => {
  const { save, keys } = failingWith(UNKNOWN);
  const draft = { text: 'a' };
  await save.submit(draft);
  draft.text = 'b';
  await save.submit(draft);
  expect(keys()).toEqual([0, 1]);
});

test('an input that may have been applied is refused once after another one, and is then new', async () => {
  const { save, keys } = failingWith(UNKNOWN);
  expect([await save.submit('on'), await save.submit('off'), await save.submit('on')]).toEqual([false, true, false]);
  expect(save.error).toMatchObject({ code: 'SessionExpired', outcome: 'unknown' });
  expect([await save.submit('on'), keys()]).toEqual([true, [0, 1, 2]]);
});

test('the text of a problem has the last error, also while an earlier call may have been applied', async () => {
  const { save } = failingWith(REFUSED, UNKNOWN, REFUSED);
  const problems: string[] = [];
  for (let count = 0; count < 4; count++) await save.submit('a').then(() => problems.push(save.problem));
  const advice = problems[1]?.replace(UNKNOWN.message, '');
  expect(advice).not.toBe('');
  expect(problems).toEqual([REFUSED.message, advice + UNKNOWN.message, advice + REFUSED.message, '']);
});

test('a second submit is ignored while one runs, and subscribers see each state', async () => {
  const { save, keys } = failingWith(UNKNOWN);
  const seen: unknown[] = [];
  const unsubscribe = save.subscribe(({ pending, error }) => seen.push(error ?? pending));
  expect(await Promise.all([save.submit('a'), save.submit('a'), save.pending])).toEqual([false, false, true]);
  unsubscribe();
  await save.submit('a');
  expect([seen, keys()]).toEqual([
    [false, true, UNKNOWN],
    [0, 0],
  ]);
});

test('once the cluster may have forgotten the key, a submit says so, and the next one is new', async () => {
  const { world, save, keys } = failingWith(UNKNOWN, UNKNOWN);
  for (const waitMs of [500_000, 100_000]) await save.submit('a').then(() => world.advance(waitMs));
  expect(await save.submit('a')).toBe(false);
  expect(save.getSnapshot()).toMatchObject({
    error: { code: 'SessionExpired', outcome: 'unknown' },
    mayBeApplied: false,
  });
  expect([await save.submit('a'), keys()]).toEqual([true, [0, 0, 1]]);
});

test('an input that is not plain data is refused, since it cannot be compared', async () => {
  const { save, keys } = failingWith();
  expect([await save.submit({ onDone() {} }), keys()]).toEqual([false, []]);
  expect(save.error).toMatchObject({ code: 'InvalidArgument' });
});
