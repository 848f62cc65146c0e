/// <reference lib="dom" />
// The page. Text from users goes only into `textContent`, `value` and `dataset`, so it is never read as HTML.
import { connect } from 'flotilla/client';
import type * as Document from './document.ts';
import { bindText, cursorsOf } from './editor.ts';
import { goOnline, type Tab } from './online.ts';
import type { Login } from './server.ts';
import { DocumentSync, type SyncState } from './sync.ts';
import { WallSocket } from './wall-socket.ts';

const STATES: Record<SyncState, string> = { loading: 'Loading…', saving: 'Saving…', saved: 'Saved' };
const TYPING_MS = 2_000;
/** Typing clears a notice only after this time, so that a user who is typing can read it. */
const NOTICE_MS = 10_000;
const NOTES_SHOWN = 200;

const area = find<HTMLTextAreaElement>('textarea');

try {
  const visitor = await login();
  find('h1').textContent = visitor.room;
  showWall(visitor);
  await showDocument(visitor);
} catch (error) {
  area.readOnly = true;
  find('#notice').textContent = (error as Error).message;
}

async function login(): Promise<Login> {
  const response = await fetch(`/login${location.search}`);
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()) as Login;
}

async function showDocument({ room, user, servers }: Login): Promise<never> {
  const client = await connect(servers, { token: async () => (await login()).token });
  let tabs: Tab[] = [];
  let drawCursors: (() => void) | undefined;
  const setCursor = await goOnline(client, { room, user }, (newTabs) => {
    tabs = newTabs;
    find('#online').replaceChildren(...[...new Set(tabs.map((tab) => tab.user))].map(listItem));
    drawCursors?.();
  });
  let noticeShownAt = 0;
  area.onbeforeinput = () => {
    if (Date.now() - noticeShownAt > NOTICE_MS) find('#notice').textContent = '';
  };
  area.onscroll = () => (find('#cursors').style.translate = `${-area.scrollLeft}px ${-area.scrollTop}px`);
  addEventListener('beforeunload', (event) => find('#state').textContent === STATES.saving && event.preventDefault());

  let sync: DocumentSync;
  // A change of the textarea would end the word that an input method is composing.
  area.addEventListener('compositionstart', () =>
    sync.pauseUntil(new Promise((resolve) => area.addEventListener('compositionend', resolve, { once: true }))),
  );

  const documents = client.machine<typeof Document>('document');
  for (;;) {
    sync = new DocumentSync(documents, room, showState);
    bindText(area, sync.doc.getText(), setCursor);
    drawCursors = () => find('#cursors').replaceChildren(...cursorsOf(tabs, sync.doc, area.value));
    sync.doc.on('update', drawCursors);
    drawCursors();
    find('#notice').textContent = await sync.run();
    noticeShownAt = Date.now();
  }
}

function showState(state: SyncState): void {
  area.readOnly = state === 'loading';
  find('#state').textContent = STATES[state];
}

function showWall({ walls }: Login): void {
  const [list, typing, input] = [find('#notes'), find('#typing'), find<HTMLInputElement>('input')];
  let typingTimer: ReturnType<typeof setTimeout> | undefined;
  const socket = new WallSocket(walls, (message) => {
    if (message.kind === 'typing') {
      typing.textContent = `${message.user} is typing`;
      clearTimeout(typingTimer);
      typingTimer = setTimeout(() => (typing.textContent = ''), TYPING_MS);
    } else if (message.kind !== 'pong') {
      const earlier = message.kind === 'all' ? [] : Array.from(list.children);
      const items = message.notes.map(({ user, text }) => listItem(`${user}: ${text}`));
      list.replaceChildren(...[...earlier, ...items].slice(-NOTES_SHOWN));
      input.disabled = false;
    }
  });
  input.oninput = () => socket.send({ kind: 'typing' });
  find('form').onsubmit = (event) => {
    event.preventDefault();
    if (socket.post(input.value)) input.value = '';
  };
}

function listItem(text: string): HTMLLIElement {
  return Object.assign(document.createElement('li'), { textContent: text });
}

function find<Found extends HTMLElement>(selector: string): Found {
  const element = document.querySelector<Found>(selector);
  if (element === null) throw new Error(`index.html has no ${selector}`);
  return element;
}
