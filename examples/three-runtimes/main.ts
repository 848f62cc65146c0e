// The page: it shows all members, writes to the servers, and reads from its own replica.
import { FlotillaClient, submission } from '@flotilla/client';
import { joinCluster, toServers } from './replica.ts';
import type { PageSettings, Report, ServerState } from './servers.ts';

const REFRESH_MS = 250;
/** A report of this age is shown as old. */
const SILENT_MS = 3_000;
/** With the braces, all notes are in one group, which numbers them in order. */
const NOTES = '{notes}/';
const NOTES_SHOWN = 12;
const PROTOCOLS: Record<string, string> = { quic: 'QUIC', wt: 'WebTransport', ws: 'WebSocket' };

const get = async <T>(path: string): Promise<T> =>
  (await fetch(path, { signal: AbortSignal.timeout(5 * SILENT_MS) })).json() as Promise<T>;
const cards = [...document.querySelectorAll('.members section')];
const [form, input, list, output, earlier] = (['form', 'input', 'ol', 'output', '#earlier'] as const).map((tag) =>
  document.querySelector(tag),
) as [HTMLFormElement, HTMLInputElement, HTMLElement, HTMLElement, HTMLElement];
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

function showServer({ name, isRunning, report, ageMs = 0 }: ServerState, at: number): void {
  const running = report === undefined ? 'starting' : report.isReady ? 'ready' : 'not ready';
  fill(cards[at], {
    name,
    ...(report && { runtime: report.runtime }),
    state: ageMs > SILENT_MS ? `last heard ${Math.round(ageMs / 1_000)} s ago` : isRunning ? running : 'stopped',
    leads: report?.leads.map((group) => `group ${group}`).join(', ') || 'nothing',
    links: describeLinks(report?.links ?? []),
    switch: isRunning ? 'Stop' : 'Start',
  });
  const button = cards[at]?.querySelector('button');
  const toggle = () => fetch(`/${isRunning ? 'stop' : 'start'}/${at}`, { method: 'POST' }).catch(say);
  // The second click of a double click would undo the first.
  if (button) button.onclick = ({ detail }) => detail < 2 && toggle();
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

  let servers: FlotillaClient | undefined;
  const write = submission(async ({ note }: { note: string }, once) => {
    servers ??= await FlotillaClient.connect({ endpoints: settings.seeds, transports: [toServers(settings)] });
    return servers.put(NOTES + once.idempotencyKey, note, once);
  });
  write.subscribe(({ pending, problem, result }) =>
    say(pending ? 'Writing…' : result ? 'Stored by a majority of the servers.' : problem),
  );
  form.onsubmit = write.submitForm;
  input.disabled = false;

  let limit = NOTES_SHOWN;
  earlier.onclick = () => (limit += NOTES_SHOWN);
  return keepShowing(async () => {
    const links = node.status().peers.filter(({ connected }) => connected);
    // A member stays ready without a server, since it can still read its own replica.
    const { phase } = node.lifecycle;
    const state = phase !== 'ready' ? phase : links.length > 0 ? 'connected' : 'disconnected';
    fill(cards.at(-1), { state, links: describeLinks(links) });
    const { kvs, more } = await replica.range(
      { prefix: NOTES },
      { consistency: 'stale', sortTarget: 'create', sortOrder: 'descend', limit },
    );
    earlier.hidden = !more;
    const notes = kvs.map((pair) => pair.text());
    if (notes.join('\n') === [...list.children].map(({ textContent }) => textContent).join('\n')) return;
    list.replaceChildren(...notes.map((textContent) => Object.assign(document.createElement('li'), { textContent })));
  });
}

let heard = { states: [] as ServerState[], atMs: 0 };
void keepShowing(async () => {
  const states = await get<ServerState[]>('/servers').catch(() => undefined);
  if (states !== undefined) heard = { states, atMs: Date.now() };
});
// The reports grow old also while the web server does not answer.
setInterval(() => {
  for (const [at, state] of heard.states.entries())
    showServer({ ...state, ageMs: (state.ageMs ?? 0) + Date.now() - heard.atMs }, at);
}, REFRESH_MS);
// Only one tab at a time can open the database.
say('Another tab has the replica. This tab takes over when that one closes.');
navigator.locks.request('replica', run).catch(say);
