import { NO_KEY, replicate, submission } from 'flotilla/browser';
import { type Item, list } from './list.ts';

const form = find(document, 'form');
const rows = find(document, 'ul');
const link = find(document, 'small');

try {
  const tabs = await replicate({ machine: list, name: 'shared-list' });
  const add = submission(({ text }: { text: string }, once) => tabs.of(NO_KEY, once).add(text));
  add.subscribe(({ problem }) => show(problem));
  form.onsubmit = add.submitForm;
  find(form, 'fieldset').disabled = false;
  find(form, 'input').focus();

  const live = tabs.follow();
  const draw = (): void => {
    const { value: { items } = list.initial(), connected, error } = live.getSnapshot();
    // Rows that stay are kept, and so is the keyboard's focus.
    for (const row of rows.querySelectorAll('li')) if (!items.has(row.value)) row.remove();
    for (const [id, item] of items) {
      const row = rows.querySelector(`li[value="${id}"]`) ?? rows.appendChild(newRow(id, item));
      const [box, button] = [find(row, 'input'), find(row, 'button')];
      box.checked = item.done;
      box.disabled = button.disabled = !connected;
      box.onchange = () =>
        tabs
          .of()
          .tick(id, box.checked)
          .catch((problem: Error) => (show(problem), draw()));
      // The second click of a double click would hit the row that has moved up.
      button.onclick = ({ detail }) => detail < 2 && tabs.of().discard(id).catch(show);
    }
    link.textContent = error?.message ?? (connected ? (items.size ? '' : 'The list is empty.') : 'Opening the list…');
  };
  live.subscribe(draw);
} catch (error) {
  link.textContent = String(error);
}

function newRow(id: number, { text }: Item): HTMLLIElement {
  const row = find(document.importNode(find(document, 'template').content, true), 'li');
  row.value = id;
  find(row, 'span').textContent = text;
  find(row, 'button').ariaLabel = `Remove ${text}`;
  return row;
}

function show(problem: Error | string = ''): void {
  find(document, 'output').value = typeof problem === 'string' ? problem : problem.message;
}

function find<Tag extends keyof HTMLElementTagNameMap>(parent: ParentNode, tag: Tag): HTMLElementTagNameMap[Tag] {
  const element = parent.querySelector(tag);
  if (element === null) throw new Error(`index.html has no <${tag}>`);
  return element;
}
