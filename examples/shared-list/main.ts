import { replicate } from 'flotilla/browser';
import { type Item, list } from './list.ts';

const form = find(document, 'form');
const input = find(form, 'input');
const rows = find(document, 'ul');
const status = find(document, 'output');

try {
  const tabs = await replicate({ machine: list, name: 'shared-list' });
  const shared = tabs.of();

  form.onsubmit = (event) => {
    event.preventDefault();
    report(shared.add(input.value));
    form.reset();
  };
  find(form, 'fieldset').disabled = false;
  input.focus();

  for await (const { items } of tabs.follow()) {
    // Rows that stay are kept, and so is the keyboard's focus.
    for (const row of rows.querySelectorAll('li')) if (!items.has(row.value)) row.remove();
    for (const [id, item] of items) {
      const row = rows.querySelector(`li[value="${id}"]`) ?? rows.appendChild(newRow(id, item));
      const box = find(row, 'input');
      box.checked = item.done;
      box.onchange = () => report(shared.tick(id, box.checked));
      find(row, 'button').onclick = () => report(shared.discard(id));
    }
    status.value = items.size === 0 ? 'The list is empty.' : '';
  }
} catch (error) {
  show(error);
}

function newRow(id: number, { text }: Item): HTMLLIElement {
  const row = find(document.importNode(find(document, 'template').content, true), 'li');
  row.value = id;
  find(row, 'span').textContent = text;
  find(row, 'button').ariaLabel = `Remove ${text}`;
  return row;
}

function report(call: Promise<void>): void {
  call.catch(show);
}

function show(error: unknown): void {
  status.value = error instanceof Error ? error.message : String(error);
}

function find<Tag extends keyof HTMLElementTagNameMap>(parent: ParentNode, tag: Tag): HTMLElementTagNameMap[Tag] {
  const element = parent.querySelector(tag);
  if (element === null) throw new Error(`index.html has no <${tag}>`);
  return element;
}
