import { expect, test } from 'vitest';
import { submission } from './submission.js';

/** A form whose calls end when the test says so. */
function formWith(html: string) {
  const form = Object.assign(document.createElement('form'), { innerHTML: html });
  const calls: (PromiseWithResolvers<void> & { fields: object })[] = [];
  const save = submission((fields: { text: string }) => {
    calls.push({ ...Promise.withResolvers(), fields });
    return calls.at(-1)!.promise;
  });
  const submit = () => save.submitForm({ target: form, preventDefault() {} });
  return { form, input: form.querySelector('input')!, calls, save, submit };
}

test.for([
  { ends: 'resolve', typed: 'a', left: '' },
  { ends: 'resolve', typed: 'ab', left: 'ab' },
  { ends: 'reject', typed: 'a', left: 'a' },
] as const)('a field that holds "$typed" when its call ends with $ends then holds "$left"', async (given) => {
  const { input, calls, save, submit } = formWith('<input name="text">');
  save.subscribe(({ pending }) => (input.disabled = pending));
  input.value = 'a';
  const submitting = [submit(), submit()];
  input.value = given.typed;
  calls[0]?.[given.ends]();
  await Promise.all(submitting);
  expect([calls.map(({ fields }) => fields), input.value]).toEqual([[{ text: 'a' }], given.left]);
});

test.for(['<input name="a"><input name="a">', '<input name="a" type="file">'])('%s is refused', async (html) => {
  const { calls, save, submit } = formWith(html);
  expect([await submit(), save.error, calls]).toMatchObject([false, { code: 'InvalidArgument' }, []]);
});
