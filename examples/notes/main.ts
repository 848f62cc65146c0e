import { connect } from 'flotilla/client';
import type * as Team from './team.ts';

const login = async (): Promise<{ key: string; token: string; servers: string[] }> =>
  (await fetch(`/login${location.search}`)).json();
const show = (selector: string, ...content: (string | Node)[]): void =>
  document.querySelector(selector)?.replaceChildren(...content);

const { key, servers } = await login();
const client = await connect(servers, { token: async () => (await login()).token });
const team = client.machine<typeof Team>().of(key);
show('h1', `Notes of ${key}`);

let drawn = '';
async function draw(): Promise<void> {
  const notes = await team.latest();
  // A new list would take the focus from its buttons.
  if (JSON.stringify(notes) === drawn) return;
  drawn = JSON.stringify(notes);
  const items = notes.map(({ id, author, text }) => {
    const item = Object.assign(document.createElement('li'), { textContent: `${author}: ${text} ` });
    item.append(
      Object.assign(document.createElement('button'), { textContent: 'Erase', onclick: () => act(team.erase(id)) }),
    );
    return item;
  });
  show('ul', ...items);
}

function act(command: Promise<unknown>): void {
  show('output');
  command.then(draw).catch((error: Error) => show('output', error.message));
}

const form = document.querySelector('form') as HTMLFormElement;
form.addEventListener('submit', (event) => {
  event.preventDefault();
  act(team.add(new FormData(form).get('text') as string));
  form.reset();
});
// A tenant cannot be followed, so the page asks again for the notes of others.
for (let lastError = ''; ;) {
  const error = await draw().then(
    () => '',
    ({ message }: Error) => message,
  );
  if (error !== lastError) show('output', error);
  lastError = error;
  await new Promise((resolve) => setTimeout(resolve, 2_000));
}
