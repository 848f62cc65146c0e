/// <reference lib="dom" />
// The page. Text from users, models and tools goes only into `textContent`, so it is never read as HTML.
import { createAuthClient } from 'better-auth/client';
import { connect, lazyStore, submission, type Tenants } from 'flotilla/client';
import type * as Chat from './chat.ts';
import type { Login } from './server.ts';
import { find, showView } from './view.ts';

const LOGIN_CHECK_EVERY_MS = 15_000;
/** The page's own member may be frozen, and a question must not wait long for it. */
const LOGIN_CHECK_MS_MAX = 3_000;

const auth = createAuthClient();
let login: Login | null = null;

await showingErrors(async () => {
  login = await fetchLogin();
  if (login === null) showSignIn();
  else showChat(login);
  // Tabs on the ports of other members share the cookie, but no channel. So each tab asks the server.
  const check = (): void => void checkLogin().catch(() => undefined);
  addEventListener('focus', check);
  setInterval(check, LOGIN_CHECK_EVERY_MS);
});

async function fetchLogin(signal?: AbortSignal): Promise<Login | null> {
  const response = await fetch('/token', { method: 'POST', signal: signal ?? null });
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()) as Login | null;
}

/** Resolves to the newest token. Loads the page again, and rejects, if another tab has signed in or out. */
async function checkLogin(signal?: AbortSignal): Promise<string> {
  // While the page's own member is down, the other members still accept the last token.
  const newest = await fetchLogin(signal).catch(() => login);
  if (newest?.user !== login?.user) location.reload();
  if (newest === null || newest.user !== login?.user) throw new Error('You are signed out.');
  return (login = newest).token;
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
    location.reload();
  });
}

function showChat({ user, email, servers, modelName }: Login): void {
  for (const id of ['#account', '#chat', '#ask']) find(id).hidden = false;
  find('#model').textContent = modelName;
  find('#user').textContent = email;
  find('#sign-out').onclick = () => changeSession(() => auth.signOut());

  let connecting: Promise<Tenants<typeof Chat>> | undefined;
  const chats = (): Promise<Tenants<typeof Chat>> =>
    (connecting ??= connect(servers, { token: () => checkLogin() }).then(
      (client) => client.machine<typeof Chat>('chat'),
      (error: unknown) => {
        connecting = undefined;
        throw error;
      },
    ));

  let lastQuestion: number | undefined;
  const view = lazyStore(async () => (await chats()).follow(user, { query: 'view' }));
  view.subscribe(({ value, connected, error, heardAtMs }) => {
    const lastHeard = heardAtMs === undefined ? '' : `Last heard at ${new Date(heardAtMs).toLocaleTimeString()}.`;
    find('#connection').textContent = connected ? '' : `${error?.message ?? 'Connecting…'} ${lastHeard}`;
    find('#chat').classList.toggle('old', !connected);
    if (value !== undefined) showView(value);
    lastQuestion = value?.messages.findLast(({ role }) => role === 'user')?.id;
  });

  const input = find<HTMLInputElement>('#question');
  const ask = submission(async (text: string, options) => {
    await checkLogin(AbortSignal.timeout(LOGIN_CHECK_MS_MAX));
    await (await chats()).of(user, options).ask(text);
  });
  ask.subscribe(({ problem }) => find('#problem').replaceChildren(problem));
  find('#stop').onclick = () => showingErrors(async () => (await chats()).of(user).stop(lastQuestion));
  find('#ask').onsubmit = async (event) => {
    event.preventDefault();
    const text = input.value;
    if ((await ask.submit(text)) && input.value === text) input.value = '';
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
