import { connect, type Keyspace, type KeyValuePair, submission } from 'flotilla/client';

/** Behind the proxy, the page and the cluster share one address. Without it, the page uses `flotilla dev`. */
const CLUSTER = location.protocol === 'https:' ? `wss://${location.host}/flotilla` : 'ws://127.0.0.1:7101';
const DAY_MS = 86_400_000;

const form = find(document, 'form');
const [history, link, status] = [find(document, 'fieldset'), find(document, 'small'), find(document, 'output')];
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
  const room = (await connect(CLUSTER, { token })).keyspace('chat');
  // Try to cheat in the browser's console: await room.put('somebody/1', 'hello')
  Object.assign(globalThis, { room });

  const send = submission(({ message }: { message: string }, once) =>
    room.put(`${me}/${once.idempotencyKey}`, message, { ...once, ttlMs: DAY_MS }),
  );
  send.subscribe(({ pending, problem }) => show(pending ? 'Sending…' : problem));
  form.onsubmit = send.submitForm;
  find(form, 'fieldset').disabled = false;
  find(form, 'input').focus();

  const messages = room.follow({ prefix: '' });
  let rowsMax = 100;
  const draw = (): void => {
    const { value = new Map<string, KeyValuePair>(), connected, error, heardAtMs } = messages.getSnapshot();
    const inOrder = [...value.values()].sort((a, b) => a.createRevision - b.createRevision);
    find(history, 'ul').replaceChildren(...inOrder.slice(-rowsMax).map((pair) => newRow(pair, room)));
    find(history, 'button').hidden = value.size <= rowsMax;
    history.disabled = !connected;
    const offline = heardAtMs ? `Offline. Last heard: ${new Date(heardAtMs).toLocaleString()}.` : 'Connecting…';
    link.textContent = connected ? (value.size ? '' : 'Nobody has written yet.') : `${offline} ${error?.message ?? ''}`;
  };
  find(history, 'button').onclick = () => ((rowsMax += 100), draw());
  messages.subscribe(draw);
} catch (error) {
  link.textContent = `${String(error)}. Load the page again.`;
}

function newRow({ key, value }: KeyValuePair, room: Keyspace): HTMLLIElement {
  const row = find(document.importNode(find(document, 'template').content, true), 'li');
  // The key names the author, and the cluster lets nobody else write it.
  const [author = ''] = text(key).split('/');
  find(row, 'cite').textContent = author;
  find(row, 'span').textContent = text(value);
  find(row, 'button').hidden = author !== me;
  // The second click of a double click would hit the row that has moved up.
  find(row, 'button').onclick = ({ detail }) => detail < 2 && room.delete(key).catch(show);
  return row;
}

/** A visitor can store any bytes. Invalid UTF-8 must not stop the others' pages. */
function text(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}

function show(problem: Error | string = ''): void {
  status.value = typeof problem === 'string' ? problem : problem.message;
}

function find<Tag extends keyof HTMLElementTagNameMap>(parent: ParentNode, tag: Tag): HTMLElementTagNameMap[Tag] {
  const element = parent.querySelector(tag);
  if (element === null) throw new Error(`index.html has no <${tag}>`);
  return element;
}
