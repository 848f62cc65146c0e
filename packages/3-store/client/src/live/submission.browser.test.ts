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
  form.onsubmit = save.submitForm;
  document.body.replaceChildren(form);
  return { form, input: form.querySelector('input')!, calls, save, submit, world };
}

test.for([
  { ends: 'resolve', typed: 'a', left: '' },
  { ends: 'resolve', typed: 'ab', left: 'b' },
  { ends: 'resolve', typed: 'ba', left: 'ba' },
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

test('a second press of Enter sends no emptied form, but new text or a later press does', async () => {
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

test.for([
  { second: 'resolve', sent: ['milk', 'eggs', 'tea'], left: 'ja' },
  { second: 'reject', sent: ['milk', 'eggs'], left: 'eggsteaja' },
] as const)('entries that are typed ahead are sent apart, until one fails: $second', async ({ second, sent, left }) => {
  const { input, calls, submit } = formWith('<input name="text">');
  const submitting = ['milk', 'eggs', 'tea'].map((word) => ((input.value += word), submit()));
  input.value += 'ja';
  for (const [at, end] of (['resolve', second, 'resolve'] as const).entries()) {
    calls[at]?.[end]();
    await submitting[at];
  }
  expect([calls.map(({ fields }) => fields), input.value]).toEqual([sent.map((text) => ({ text })), left]);
});

test('choices stay, the pressed button is part of the input, and only its double click counts once', async () => {
  const html = '<select name="who"><option>all<option>me</select><button name="vote" value="no">No</button>';
  const { form, calls, save } = formWith(html);
  form.querySelector('select')!.value = 'me';
  for (const detail of [1, 2, 0, 0]) {
    form.querySelector('button')!.dispatchEvent(new MouseEvent('click', { detail, cancelable: true }));
    calls.at(-1)?.resolve();
    await expect.poll(() => save.pending).toBe(false);
  }
  expect(calls.map(({ fields }) => fields)).toEqual([1, 2, 3].map(() => ({ who: 'me', vote: 'no' })));
});

test.for(['<input name="a"><input name="a">', '<input name="a" type="file">'])('%s is refused', async (html) => {
  const { calls, save, submit } = formWith(html);
  expect([await submit(), save.error, calls]).toMatchObject([false, { code: 'InvalidArgument' }, []]);
});
