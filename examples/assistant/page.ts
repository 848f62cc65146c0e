/// <reference lib="dom" />
// The page. Text from users, models and tools goes only into `textContent`, so it is never read as HTML.
import { createAuthClient } from 'better-auth/client';
import { connect, isFlotillaError, lazyStore, type Tenants } from 'flotilla/client';
import type * as Chat from './chat.ts';
import type { Login } from './server.ts';
import { find, showView } from './view.ts';

const auth = createAuthClient();
/** All tabs load again when one of them signs in or out. */
const otherTabs = new BroadcastChannel('session');
otherTabs.onmessage = () => location.reload();

await showingErrors(async () => {
  const login = await fetchLogin();
  if (login === null) showSignIn();
  else showChat(login);
});

async function fetchLogin(): Promise<Login | null> {
  const response = await fetch('/token', { method: 'POST' });
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()) as Login | null;
}

function showSignIn(): void {
  const form = find<HTMLFormElement>('#sign-in');
  form.hidden = false;
  form.onsubmit = (event) => {
    event.preventDefault();
    const [email, password] = [find<HTMLInputElement>('#email').value, find<HTMLInputElement>('#password').value];
    void changeSession(() =>
      event.submitter?.id === 'sign-up'
        ? auth.signUp.email({ email, password, name: email })
        : auth.signIn.email({ email, password }),
    );
  };
}

function changeSession(change: () => Promise<{ error: { message?: string | undefined } | null }>): Promise<void> {
  return showingErrors(async () => {
    const { error } = await change();
    if (error !== null) throw new Error(error.message ?? 'The server has failed. Try again.');
    otherTabs.postMessage('changed');
    location.reload();
  });
}

function showChat(firstLogin: Login): void {
  const { user, email, servers, modelName } = firstLogin;
  for (const id of ['#account', '#chat', '#ask']) find(id).hidden = false;
  find('#model').textContent = modelName;
  find('#user').textContent = email;
  find('#sign-out').onclick = () => changeSession(() => auth.signOut());

  let login: Login | null = firstLogin;
  async function token(): Promise<string> {
    // While the page's own member is down, the other members still accept the last token.
    login = await fetchLogin().catch(() => login);
    if (login?.user === user) return login.token;
    location.reload();
    throw new Error('You are signed out.');
  }
  let connecting: Promise<Tenants<typeof Chat>> | undefined;
  const chats = (): Promise<Tenants<typeof Chat>> =>
    (connecting ??= connect(servers, { token }).then(
      (client) => client.machine<typeof Chat>('chat'),
      (error: unknown) => {
        connecting = undefined;
        throw error;
      },
    ));

  lazyStore(async () => (await chats()).follow(user, { query: 'view' })).subscribe(({ value, connected, error }) => {
    find('#connection').textContent = error?.message ?? (connected ? '' : 'Connecting…');
    if (value !== undefined) showView(value);
  });

  const input = find<HTMLInputElement>('#question');
  let idempotencyKey = crypto.randomUUID();
  // If the user sends the same text again after a lost connection, the chat takes it only once.
  input.oninput = () => (idempotencyKey = crypto.randomUUID());
  find('#stop').onclick = () => showingErrors(async () => (await chats()).of(user).stop());
  find('#ask').onsubmit = (event) => {
    event.preventDefault();
    const [text, key] = [input.value, idempotencyKey];
    void showingErrors(async () => {
      try {
        await (await chats()).of(user, { idempotencyKey: key }).ask(text);
      } catch (error) {
        // The chat has refused the text, and would repeat that refusal for the same key.
        if (!isFlotillaError(error)) idempotencyKey = crypto.randomUUID();
        throw error;
      }
      if (key === idempotencyKey) input.value = '';
    });
  };
  input.focus();
}

async function showingErrors(work: () => Promise<void>): Promise<void> {
  find('#problem').textContent = '';
  try {
    await work();
  } catch (error) {
    find('#problem').textContent = (error as Error).message;
  }
}
