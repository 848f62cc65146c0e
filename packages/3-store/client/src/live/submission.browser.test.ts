import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { submissionOn } from './submission.js';

/** A form whose calls end when the test says so. */
function formWith(html: string) {
  const form = Object.assign(document.createElement('form'), { innerHTML: html });
  const calls: (PromiseWithResolvers<void> & { fields: object })[] = [];
  const world = new VirtualWorld({ seed: 1 });
  const save = submissionOn(world.createRuntime(), (fields: { text: string }) => {
    calls.push({ ...Promise.withResolvers(), fields });
    return calls.at(-1)!.promise;
  });
  const submit = () => save.submitForm({ target: form, preventDefault() {} });
  return { form, input: form.querySelector('input')!, calls, save, submit, world };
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

test('the second click of a double click sends nothing, but new text or a later click does', async () => {
  const { input, calls, submit, world } = formWith('<input name="text">');
  const click = (text = input.value) => {
    input.value = text;
    const submitting = submit();
    calls.at(-1)?.resolve();
    return submitting;
  };
  expect([await click('a'), await click(), await click('a')]).toEqual([true, false, true]);
  await world.advance(500);
  await click();
  expect(calls.map(({ fields }) => fields)).toEqual([{ text: 'a' }, { text: 'a' }, { text: '' }]);
});

test.for(['<input name="a"><input name="a">', '<input name="a" type="file">'])('%s is refused', async (html) => {
  const { calls, save, submit } = formWith(html);
  expect([await submit(), save.error, calls]).toMatchObject([false, { code: 'InvalidArgument' }, []]);
});
