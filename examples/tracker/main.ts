import { connect, lazyStore, submission } from 'flotilla/client';
import type * as Team from './team.ts';
import type { user } from './user.ts';

const login = async (): Promise<{ key: string; subject: string; token: string; servers: string[] }> =>
  (await fetch(`/login${location.search}`)).json();
const show = (selector: string, ...content: (string | Node)[]): void =>
  document.querySelector(selector)?.replaceChildren(...content);
const element = (tag: string, properties: object): HTMLElement =>
  Object.assign(document.createElement(tag), properties);
const linkTo = (textContent: string, place: Record<string, string>): HTMLElement =>
  element('a', { textContent, href: `?${new URLSearchParams({ user: subject, team: key, ...place }).toString()}` });
const showError = (error?: { message: string }): void => show('output', error?.message ?? '');
addEventListener('error', showError);

const { key, subject, servers } = await login();
const client = await connect(servers, { token: async () => (await login()).token });
const teams = client.machine<typeof Team>('team');
show('h1', `Issues of ${key}`);

for (const form of document.forms) {
  const send = submission(({ text, due }: { text: string; due?: string }, once) =>
    form.id === 'add'
      ? teams.of(key, once).add(text, due ? Date.parse(due) : undefined)
      : teams.of(key, once)[form.id as 'ask' | 'invite'](text),
  );
  send.subscribe(({ pending, problem }) => show(`#${form.id} output`, pending ? 'Sending…' : problem));
  form.onsubmit = send.submitForm;
}

const before = Number(new URLSearchParams(location.search).get('before') ?? Number.MAX_SAFE_INTEGER);
lazyStore(async () => {
  // The first visitor founds the team.
  await teams.of(key).invite(subject);
  return teams.follow(key, { query: 'board', args: [before] });
}).subscribe(({ value: { issues = [], hasMore } = {}, connected, error, heardAtMs }) => {
  const items = issues.map(({ id, title, reminders }) => {
    const item = element('li', { textContent: `${title} ${'(due) '.repeat(reminders)}` });
    // The second click of a double click would hit the row that has moved up.
    const onclick = ({ detail }: MouseEvent) =>
      detail < 2 &&
      teams
        .of(key)
        .close(id)
        .then(() => showError(), showError);
    item.append(element('button', { textContent: 'Close', disabled: !connected, onclick }));
    return item;
  });
  show('ul', ...items, hasMore ? linkTo('Older issues', { before: String(issues.at(-1)?.id) }) : '');
  const age = heardAtMs ? `This list is from ${new Date(heardAtMs).toLocaleString()}. ` : '';
  show('#link', connected ? '' : age + (error?.message ?? 'Connecting…'));
});
teams.follow(key, { query: 'lastAnswer' }).subscribe(({ value }) => show('blockquote', value ?? ''));
client
  .machine<typeof user>('user')
  .follow(subject, { query: 'teams' })
  .subscribe(({ value = [] }) => show('nav', ...value.map((team) => linkTo(team, { team }))));
