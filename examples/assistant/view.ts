/// <reference lib="dom" />
// Draws a chat.
import type { Message, View } from './chat.ts';

/** The list follows new text only if the user has not scrolled further up than this. */
const NEAR_END_PX = 80;

/** Messages keep their elements, so that a selection or an opened result stays while an answer streams. */
let shown = new Map<string, HTMLElement>();

export function showView({ messages, draft, activity, isBusy, reminders }: View): void {
  const [chat, list] = [find('#chat'), find('#messages')];
  const isNearEnd = chat.scrollHeight - chat.scrollTop - chat.clientHeight < NEAR_END_PX;
  const before = shown;
  shown = new Map(
    messages.map((message) => {
      const key = JSON.stringify(message);
      return [key, before.get(key) ?? elementOf(message)];
    }),
  );
  for (const [key, element] of before) if (!shown.has(key)) element.remove();
  for (const [index, element] of [...shown.values()].entries())
    if (list.children[index] !== element) list.insertBefore(element, list.children[index] ?? null);

  Object.assign(find('#draft'), { textContent: draft || '…', hidden: !isBusy || (draft === '' && activity !== '') });
  Object.assign(find('#activity'), { textContent: activity, hidden: !isBusy || activity === '' });
  find('#older').hidden = (messages[0]?.id ?? 1) === 1;
  find('#empty').hidden = messages.length > 0;
  find('#stop').hidden = !isBusy;
  find<HTMLButtonElement>('#send').disabled = isBusy;
  find('#reminders').replaceChildren(
    ...reminders.map(({ dueAt, text }) => create('li', `Reminder for ${new Date(dueAt).toLocaleString()}: ${text}`)),
  );
  if (isNearEnd) chat.scrollTop = chat.scrollHeight;
}

function elementOf({ role, text, tool, input }: Message): HTMLElement {
  const element = role === 'tool' ? create('details', '') : create('p', text ?? '');
  if (role === 'tool') element.append(create('summary', `${tool} ${input}`), text ?? 'Running…');
  element.className = role;
  return element;
}

function create(tag: string, textContent: string): HTMLElement {
  return Object.assign(document.createElement(tag), { textContent });
}

export function find<Found extends HTMLElement>(selector: string): Found {
  const element = document.querySelector<Found>(selector);
  if (element === null) throw new Error(`index.html has no ${selector}`);
  return element;
}
