import { connect } from 'flotilla/client';
import type * as Team from './team.ts';
import type { user } from './user.ts';

const login = async (): Promise<{ key: string; subject: string; token: string; servers: string[] }> =>
  (await fetch(`/login${location.search}`)).json();
const show = (selector: string, ...content: (string | Node)[]): void =>
  document.querySelector(selector)?.replaceChildren(...content);
const element = (tag: string, properties: object): HTMLElement =>
  Object.assign(document.createElement(tag), properties);
const act = (work: Promise<unknown>): void =>
  void work.then(
    () => show('output'),
    (error: Error) => show('output', error.message),
  );

const { key, subject, servers } = await login();
const client = await connect(servers, { token: async () => (await login()).token });
const teams = client.machine<typeof Team>('team');
const team = teams.of(key);
show('h1', `Issues of ${key}`);

document.addEventListener('submit', (event) => {
  event.preventDefault();
  const form = event.target as HTMLFormElement;
  const { text = '', due } = Object.fromEntries(new FormData(form)) as Record<string, string>;
  act(form.id === 'add' ? team.add(text, due ? Date.parse(due) : undefined) : team[form.id as 'ask' | 'invite'](text));
  form.reset();
});

async function drawBoard(): Promise<void> {
  // The first visitor founds the team.
  await team.invite(subject);
  for await (const { issues, answer } of teams.follow(key, { query: 'board' })) {
    const items = issues.map(({ id, title, reminders }) => {
      const item = element('li', { textContent: `${title} ${'(due) '.repeat(reminders)}` });
      item.append(element('button', { textContent: 'Close', onclick: () => act(team.close(id)) }));
      return item;
    });
    show('ul', ...items);
    show('blockquote', answer?.text ?? '');
  }
}

act(drawBoard());
for await (const names of client.machine<typeof user>('user').follow(subject, { query: 'teams' }))
  show(
    'nav',
    ...names.map((name) =>
      element('a', { textContent: name, href: `?${new URLSearchParams({ user: subject, team: name }).toString()}` }),
    ),
  );
