import { connect } from 'flotilla/client';

/** Behind the proxy, the page and the cluster share one address. Without it, the page uses `flotilla dev`. */
const CLUSTER = location.protocol === 'https:' ? `wss://${location.host}/flotilla` : 'ws://127.0.0.1:7101';
const DAY_MS = 86_400_000;

const form = find(document, 'form');
const input = find(form, 'input');
const status = find(document, 'output');
let me = '';

/** The client calls this when it connects, and again before each token expires. */
async function token(): Promise<string> {
  const response = await fetch('/token', { method: 'POST' });
  if (!response.ok) {
    status.value = (await response.text()) || `No token: HTTP status ${response.status}`;
    throw new Error(status.value);
  }
  const visitor = (await response.json()) as { subject: string; token: string };
  find(document, 'b').textContent = me = visitor.subject;
  return visitor.token;
}

try {
  const db = await connect(CLUSTER, { token });
  const room = db.keyspace('chat');
  // Try to cheat in the browser's console: await room.put('somebody/1', 'hello')
  Object.assign(globalThis, { room });

  form.onsubmit = (event) => {
    event.preventDefault();
    room.put(`${me}/${crypto.randomUUID()}`, input.value, { ttlMs: DAY_MS }).catch(show);
    form.reset();
  };
  find(form, 'fieldset').disabled = false;
  input.focus();

  for await (const messages of room.follow({ prefix: '' })) {
    const inOrder = [...messages.values()].sort((a, b) => a.createRevision - b.createRevision);
    const rows = inOrder.slice(-100).map(({ key, value }) => newRow(text(key), text(value), (own) => room.delete(own)));
    find(document, 'ul').replaceChildren(...rows);
    status.value = messages.size === 0 ? 'Nobody has written yet.' : '';
  }
} catch (error) {
  show(error);
}

function newRow(key: string, message: string, remove: (key: string) => Promise<unknown>): HTMLLIElement {
  const row = find(document.importNode(find(document, 'template').content, true), 'li');
  // The key names the author, and the cluster lets nobody else write it.
  const [author = ''] = key.split('/');
  find(row, 'cite').textContent = author;
  find(row, 'span').textContent = message;
  find(row, 'button').hidden = author !== me;
  find(row, 'button').onclick = () => void remove(key).catch(show);
  return row;
}

/** A visitor can store any bytes. Invalid UTF-8 must not stop the others' pages. */
function text(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}

function show(error: unknown): void {
  status.value = error instanceof Error ? error.message : String(error);
}

function find<Tag extends keyof HTMLElementTagNameMap>(parent: ParentNode, tag: Tag): HTMLElementTagNameMap[Tag] {
  const element = parent.querySelector(tag);
  if (element === null) throw new Error(`index.html has no <${tag}>`);
  return element;
}
