// The page: it shows all members, writes to the servers, and reads from its own replica.
import { FlotillaClient } from '@flotilla/client';
import { joinCluster, toServers } from './replica.ts';
import type { PageSettings, Report } from './servers.ts';

interface ServerState {
  readonly name: string;
  readonly isRunning: boolean;
  readonly report?: Report;
}

const REFRESH_MS = 250;
const NOTES_SHOWN = 12;
const PROTOCOLS: Record<string, string> = { quic: 'QUIC', wt: 'WebTransport', ws: 'WebSocket' };

const get = async <T>(path: string): Promise<T> => (await fetch(path)).json() as Promise<T>;
const cards = [...document.querySelectorAll('.members section')];
const [form, input, list, output] = (['form', 'input', 'ol', 'output'] as const).map((tag) =>
  document.querySelector(tag),
) as [HTMLFormElement, HTMLInputElement, HTMLElement, HTMLElement];
const say = (text: unknown): void => void (output.textContent = text instanceof Error ? text.message : String(text));

function fill(card: Element | undefined, texts: Record<string, string>): void {
  for (const [name, text] of Object.entries(texts)) {
    const field = card?.querySelector(`.${name}`);
    if (field && field.textContent !== text) field.textContent = text;
  }
  card?.setAttribute('data-state', texts['state'] ?? '');
}

function describeLinks(links: Report['links']): string {
  const lines = links.map(({ name, address }) => `${PROTOCOLS[address?.split(':')[0] ?? ''] ?? 'linked'} to ${name}`);
  return lines.sort().join('\n') || 'none';
}

function showServer({ name, isRunning, report }: ServerState, at: number): void {
  const live = isRunning ? report : undefined;
  fill(cards[at], {
    name,
    runtime: report?.runtime ?? '',
    state: isRunning ? (live?.isReady === true ? 'ready' : 'not ready') : 'stopped',
    leads: live?.leads.map((group) => `group ${group}`).join(', ') || 'nothing',
    links: describeLinks(live?.links ?? []),
    switch: isRunning ? 'Stop' : 'Start',
  });
  const button = cards[at]?.querySelector('button');
  if (button)
    button.onclick = () => void fetch(`/${isRunning ? 'stop' : 'start'}/${at}`, { method: 'POST' }).catch(say);
}

/** Repeats a step for as long as the page is open. */
async function keepShowing(step: () => Promise<void>): Promise<never> {
  for (;;) {
    await step().catch(say);
    await new Promise((resolve) => setTimeout(resolve, REFRESH_MS));
  }
}

async function run(): Promise<never> {
  const settings = await get<PageSettings & { note: string; database: string }>('/settings');
  fill(document.body, { note: settings.note });
  // Each run of the example has a new cluster.
  for (const { name = '' } of await indexedDB.databases())
    if (name.startsWith('flotilla-three-runtimes-') && name !== settings.database) indexedDB.deleteDatabase(name);
  say('Joining the cluster…');
  const { node, replica } = await joinCluster(settings, settings.database);
  say('');

  let servers: FlotillaClient | undefined;
  form.onsubmit = async (event) => {
    event.preventDefault();
    // A second Enter must not store the note again.
    if (input.readOnly) return;
    input.readOnly = true;
    const key = `note/${Date.now()}/${crypto.randomUUID()}`;
    say('Writing…');
    try {
      servers ??= await FlotillaClient.connect({ endpoints: settings.seeds, transports: [toServers(settings)] });
      await servers.put(key, input.value);
      form.reset();
      say('Stored by a majority of the servers.');
    } catch (error) {
      say(`No answer: a write needs two of the three servers. ${String(error)}`);
    }
    input.readOnly = false;
  };
  input.disabled = false;

  return keepShowing(async () => {
    const links = node.status().peers.filter(({ connected }) => connected);
    // A member stays ready without a server, since it can still read its own replica.
    const { phase } = node.lifecycle;
    const state = phase !== 'ready' ? phase : links.length > 0 ? 'connected' : 'disconnected';
    fill(cards.at(-1), { state, links: describeLinks(links) });
    const { kvs } = await replica.range(
      { prefix: 'note/' },
      { consistency: 'stale', sortOrder: 'descend', limit: NOTES_SHOWN },
    );
    const notes = kvs.map((pair) => pair.text());
    if (notes.join('\n') === [...list.children].map(({ textContent }) => textContent).join('\n')) return;
    list.replaceChildren(...notes.map((textContent) => Object.assign(document.createElement('li'), { textContent })));
  });
}

void keepShowing(async () => (await get<ServerState[]>('/servers')).forEach(showServer));
// Only one tab at a time can open the database.
say('Another tab has the replica. This tab takes over when that one closes.');
navigator.locks.request('replica', run).catch(say);
