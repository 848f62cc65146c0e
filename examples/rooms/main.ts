/// <reference lib="dom" />
// The page. Text from users goes only into `textContent`, `value` and `dataset`, so it is never read as HTML.
import { connect } from 'flotilla/client';
import type * as Document from './document.ts';
import { bindText, cursorsOf } from './editor.ts';
import { goOnline, type Tab } from './online.ts';
import type { Login } from './server.ts';
import { DocumentSync, type SyncState } from './sync.ts';
import { WallSocket } from './wall-socket.ts';
import { type FromWall, NOTE_LENGTH_MAX, NOTES_MAX } from './wall-messages.ts';

const TYPING_MS = 2_000;
/** Typing clears a notice only after this time, so that a user who is typing can read it. */
const NOTICE_MS = 10_000;

const area = find<HTMLTextAreaElement>('textarea');
let sync: DocumentSync | undefined;
let syncState: SyncState | 'failed' = 'loading';
let wall: WallSocket | undefined;

addEventListener('beforeunload', (event) => hasUnsavedWork() && event.preventDefault());
try {
  const visitor = await login();
  find('h1').textContent = visitor.room;
  wall = showWall(visitor);
  await showDocument(visitor);
} catch (error) {
  showState('failed');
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

  // A change of the textarea would end the word that an input method is composing.
  area.addEventListener('compositionstart', () =>
    sync?.pauseUntil(new Promise((resolve) => area.addEventListener('compositionend', resolve, { once: true }))),
  );

  const documents = client.machine<typeof Document>('document');
  for (;;) {
    sync = new DocumentSync(documents, room, showState);
    const { doc } = sync;
    bindText(area, doc.getText(), setCursor);
    drawCursors = () => find('#cursors').replaceChildren(...cursorsOf(tabs, doc, area.value));
    doc.on('update', drawCursors);
    drawCursors();
    find('#notice').textContent = await sync.run();
    noticeShownAt = Date.now();
    if (sync.hasUnsavedEdits) keepForCopying(area.value);
  }
}

function keepForCopying(text: string): void {
  find('#unsaved').hidden = false;
  find('#unsaved').append(Object.assign(document.createElement('pre'), { textContent: text }));
}

function hasUnsavedWork(): boolean {
  return sync?.hasUnsavedEdits === true || (wall?.unconfirmed.length ?? 0) > 0;
}

function showState(state: typeof syncState): void {
  syncState = state;
  area.readOnly = state === 'loading' || state === 'failed';
  find('#editor').classList.toggle('old', state === 'offline' || state === 'failed');
  find('#state').textContent = stateText();
}

/** One line speaks for the document and for the wall. */
function stateText(): string {
  if (syncState === 'loading') return 'Loading…';
  if (syncState === 'saving' || syncState === 'saved') return hasUnsavedWork() ? 'Saving…' : 'Saved';
  return hasUnsavedWork() ? 'Offline. Your changes are only in this tab.' : 'Offline';
}

function showWall({ walls }: Login): WallSocket {
  const [list, typing, input] = [find('#notes'), find('#typing'), find<HTMLInputElement>('input')];
  let typingTimer: ReturnType<typeof setTimeout> | undefined;
  let lastHeard = '';
  const showMessage = (message: FromWall): void => {
    lastHeard = `It was last heard at ${new Date().toLocaleTimeString()}.`;
    if (message.kind === 'typing') {
      typing.textContent = `${message.user} is typing`;
      clearTimeout(typingTimer);
      typingTimer = setTimeout(() => (typing.textContent = ''), TYPING_MS);
    } else if (message.kind !== 'pong') {
      const earlier = message.kind === 'all' ? [] : Array.from(list.children);
      const items = message.notes.map(({ user, text }) => listItem(`${user}: ${text}`));
      list.replaceChildren(...[...earlier, ...items].slice(-NOTES_MAX));
      find('#wall-limit').textContent =
        list.children.length < NOTES_MAX ? '' : `The wall keeps only the newest ${NOTES_MAX} notes.`;
      input.disabled = false;
    }
  };
  const socket = new WallSocket(walls, showMessage, {
    onChange() {
      find('#unconfirmed').replaceChildren(...socket.unconfirmed.map((text) => listItem(`${text} (not saved yet)`)));
      find('#wall-state').textContent = socket.isConnected ? '' : `The wall is not connected. ${lastHeard}`;
      list.classList.toggle('old', !socket.isConnected);
      showState(syncState);
    },
    onRefused(text) {
      find('#wall-notice').textContent = `This note cannot be stored: ${text}`;
    },
    onExpelled(reason) {
      input.disabled = true;
      find('#wall-notice').textContent = `You were removed from the wall. ${reason}`;
    },
  });
  input.oninput = () => socket.send({ kind: 'typing' });
  find('form').onsubmit = (event) => {
    event.preventDefault();
    const [notice, { length }] = [find('#wall-notice'), input.value];
    if (length > NOTE_LENGTH_MAX)
      notice.textContent = `A note has at most ${NOTE_LENGTH_MAX} characters, not ${length}.`;
    else if (!socket.post(input.value)) notice.textContent = 'Too many notes wait to be saved.';
    else notice.textContent = input.value = '';
  };
  return socket;
}

function listItem(text: string): HTMLLIElement {
  return Object.assign(document.createElement('li'), { textContent: text });
}

function find<Found extends HTMLElement>(selector: string): Found {
  const element = document.querySelector<Found>(selector);
  if (element === null) throw new Error(`index.html has no ${selector}`);
  return element;
}
