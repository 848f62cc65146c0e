// Binds a textarea to a Y.Text, and draws the cursors of other tabs. A real editor has its own binding for Yjs.
import * as Y from 'yjs';
import type { Tab } from './online.ts';

/** A cursor further to the right is not drawn. */
const COLUMNS_MAX = 1_000;

/** Shows `text` in `area`, in place of the text that was bound before. `onCursor` gets the user's cursor as JSON. */
export function bindText(area: HTMLTextAreaElement, text: Y.Text, onCursor: (cursor: string) => void): void {
  area.value = asShown(text.toJSON());
  text.observe(({ delta, transaction }) => {
    if (transaction.local) return;
    const { selectionStart, selectionEnd, selectionDirection, scrollLeft, scrollTop } = area;
    // Each change of a textarea takes as long as its whole text, and one update may have thousands of edits.
    area.value = asShown(text.toJSON());
    area.setSelectionRange(indexAfter(delta, selectionStart), indexAfter(delta, selectionEnd), selectionDirection);
    area.scrollTo(scrollLeft, scrollTop);
  });

  // A relative position stays at its letter while others edit the text before it.
  const moved = (): void =>
    onCursor(JSON.stringify(Y.createRelativePositionFromTypeIndex(text, area.selectionEnd, -1)));
  area.onselectionchange = moved;
  area.oninput = () => {
    const [before, after] = [asShown(text.toJSON()), area.value];
    const [head, tail] = sharedEnds(before, after, after.length - area.selectionEnd);
    text.doc?.transact(() => {
      text.delete(head, before.length - tail - head);
      text.insert(head, after.slice(head, after.length - tail));
    });
    moved();
  };
}

/** Where a position is after the edits of others. It stays in front of text that is inserted right at it. */
function indexAfter(delta: Y.YTextEvent['delta'], position: number): number {
  let index = 0;
  for (const { retain = 0, delete: deleted = 0, insert } of delta) {
    if (index >= position) break;
    const inserted = typeof insert === 'string' ? insert.length : 0;
    position += inserted - Math.min(deleted, position - index);
    index += retain + inserted;
  }
  return position;
}

/** A textarea would drop the \r of \r\n, and all later indexes would be off. */
function asShown(text: string): string {
  return text.replaceAll('\r', ' ');
}

/** The lengths of the common beginning and the common end of two texts. Neither ends within an emoji. */
function sharedEnds(before: string, after: string, tailMax: number): [number, number] {
  const shorter = Math.min(before.length, after.length);
  let [head, tail] = [0, 0];
  while (tail < Math.min(shorter, tailMax) && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  if (tail > 0 && /[\uDC00-\uDFFF]/.test(after.charAt(after.length - tail))) tail--;
  while (head < shorter - tail && before[head] === after[head]) head++;
  if (/[\uD800-\uDBFF]/.test(after.charAt(head - 1))) head--;
  return [head, tail];
}

/** One element for each cursor of another tab. It repeats the line up to the cursor, which the style sheet hides. */
export function cursorsOf(tabs: readonly Tab[], doc: Y.Doc, shown: string): HTMLElement[] {
  return tabs.flatMap(({ user, value, isThisTab }) => {
    const index = isThisTab ? undefined : indexOf(value, doc);
    if (index === undefined) return [];
    const lines = shown.slice(0, index).split('\n');
    const line = lines.at(-1) ?? '';
    if (line.length > COLUMNS_MAX) return [];
    const cursor = document.createElement('span');
    cursor.textContent = line;
    cursor.dataset['user'] = user;
    cursor.style.top = `${lines.length - 1}lh`;
    return [cursor];
  });
}

/** Another page can send anything as its cursor. */
function indexOf(cursor: string, doc: Y.Doc): number | undefined {
  try {
    const position = Y.createRelativePositionFromJSON(JSON.parse(cursor));
    // Yjs would create a shared type for any name.
    if (position.tname !== null && !doc.share.has(position.tname)) return undefined;
    return Y.createAbsolutePositionFromRelativePosition(position, doc)?.index;
  } catch {
    return undefined;
  }
}
