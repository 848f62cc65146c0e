// A copy of the example, with its packages and one more tool, as a user would have it.
import { once } from 'node:events';
import { cp, mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  CHROMIUM_FLAGS,
  commandLine,
  findChromium,
  freePorts,
  repository,
  type RuntimeName,
  Subprocess,
  temporaryFolder,
  until,
} from '@flotilla/fleet';
import { connect } from 'flotilla/client';
import { type Database, defineDatabase } from 'flotilla/sqlite';
import { LocalCluster } from 'flotilla/testing';
import { chromium, type Page } from 'playwright';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import * as chat from './chat.ts';
import { mockFetch } from './mock-model.ts';

const PAGE_TOOL = `readPage: tool({ inputSchema: z.object({}), execute: () => '<b>\\0'.padEnd(300_000, 'x') }),`;
const OTHER_TOOLS = `
  progress: tool({ inputSchema: z.object({}), async *execute() { yield 'loading'; yield 'sunny'; } }),
  year: tool({
    inputSchema: z.object({ day: z.string().transform((day) => new Date(day)) }),
    execute: ({ day }) => day.getUTCFullYear(),
  }),
  person: tool({
    inputSchema: z.object({}),
    execute: () => ({ name: 'Ada', secret: 'hidden' }),
    toModelOutput: ({ output }) => ({ type: 'text', value: output.name }),
  }),
  zeros: tool({ inputSchema: z.object({}), execute: () => '\\0'.repeat(800_000) }),`;
const DAY_MS = 86_400_000;
const PATIENCE = { timeout: 90_000 };

const folder = await temporaryFolder();
const cwd = `${folder.path}/assistant`;
afterAll(() => folder[Symbol.asyncDispose]());

async function run(command: string, words: string): Promise<void> {
  const { code, output } = await new Subprocess(command, words.split(' '), { cwd }).ended;
  if (code !== 0) throw new Error(`${command} ${words}: ${output}`);
}

beforeAll(async () => {
  const filter = (path: string): boolean => !/\/(data|node_modules|\w+\.test\.ts)$/.test(path);
  await cp(import.meta.dirname, cwd, { recursive: true, filter });
  await mkdir(`${folder.path}/node_modules`);
  for (const name of ['flotilla', '@types'])
    await symlink(`${repository}node_modules/${name}`, `${folder.path}/node_modules/${name}`);
  const tools = await readFile(`${cwd}/tools.ts`, 'utf8');
  await writeFile(`${cwd}/tools.ts`, tools.replace('clock:', `${PAGE_TOOL} ${OTHER_TOOLS} clock:`));
  await run('npm', 'ci --prefer-offline --no-audit --no-fund');
  await run('npm', 'run build');
});

test('the files that need its packages pass the type checker', async () => {
  const options = '--noEmit --strict --skipLibCheck --module nodenext --allowImportingTsExtensions --types node';
  const check = run(process.execPath, `${repository}node_modules/typescript/bin/tsc ${options} server.ts page.ts`);
  await expect(check).resolves.toBeUndefined();
});

test('a member does not start with a tool that needs approval', async () => {
  const tools = await readFile(`${cwd}/tools.ts`, 'utf8');
  onTestFinished(() => writeFile(`${cwd}/tools.ts`, tools));
  await writeFile(`${cwd}/tools.ts`, tools.replace('remind: tool({', '$& needsApproval: true,'));
  await expect(run(process.execPath, 'effects.ts')).rejects.toThrow('remind has needsApproval');
});

test('a single member serves the page', async () => {
  const base = (await freePorts(9))[0]! - 1;
  await using member = new Subprocess(process.execPath, ['server.ts'], {
    cwd,
    env: { BASE_PORT: `${base}`, MODEL_URL: '' },
  });
  const served = () => fetch(`http://127.0.0.1:${base + 7}/`);
  expect((await until('it serves', served, { retryErrors: true, explain: () => member.lastOutput })).ok).toBe(true);
});

const event = (delta: object, reason?: string): string =>
  `data: ${JSON.stringify({ choices: [{ delta, finish_reason: reason }] })}\n\n`;
const CLOCK_CALL = { type: 'function', function: { name: 'clock', arguments: '{}' } };
const SIGNATURE = { extra_content: { google: { thought_signature: 'signed' } } };

describe('with the address of a model', () => {
  /** The service sends these before it behaves like the mock. */
  const replies: { status?: number; headers?: Record<string, string>; body: string }[] = [];
  /** If set, it answers the next request. */
  let takeOver: ((response: ServerResponse) => void) | undefined;
  let lastRequest: unknown;
  const service = createServer((request, response) => {
    void json(request).then(async (body) => {
      lastRequest = body;
      if (takeOver !== undefined) return takeOver(response);
      const reply = replies.shift();
      if (reply !== undefined) return response.writeHead(reply.status ?? 200, reply.headers).end(reply.body);
      const question = (body as { messages: { content: string }[] }).messages.at(-1)?.content;
      if (question === 'refuse' || request.headers.authorization !== 'Bearer key')
        return response.writeHead(401).end('{ "error": { "message": "Wrong key" } }');
      const events = await (await mockFetch('', { body: JSON.stringify(body) })).text();
      return response.end(question === 'break off' ? events.split('\n\n', 3).join('\n\n') + '\n\n' : events);
    });
  });
  let ask: (user: string, text: string) => Promise<chat.Message[]>;
  let viewOf: (user: string) => Promise<chat.View>;
  let effects: chat.Effects;
  let sentBytes: () => number;

  beforeAll(async () => {
    await once(service.listen(0, '127.0.0.1'), 'listening');
    vi.stubEnv('MODEL_URL', `http://127.0.0.1:${(service.address() as AddressInfo).port}/v1`);
    vi.stubEnv('MODEL_NAME', 'small').stubEnv('MODEL_KEY', 'key');
    ({ effects } = (await import(`${cwd}/effects.ts`)) as { effects: chat.Effects });
    vi.unstubAllEnvs();
    const cluster = await LocalCluster.start({
      machines: { chat: defineDatabase({ ...chat, effects }) },
      config: { tickMs: 200, heartbeatMs: 200, electionTimeoutMs: 2_000, numGroups: 1 },
    });
    const transports = cluster.names.flatMap((name) => cluster.network.transportsOf(name));
    sentBytes = () => transports.reduce((sum, { metrics }) => sum + metrics.bytesSent, 0);
    viewOf = (user) => cluster.machine('chat').of(user).view();
    ask = async (user, text) => {
      const tenant = cluster.machine('chat').of(user);
      await tenant.ask(text);
      for await (const { isBusy } of cluster.machine('chat').follow(user, { query: 'view' })) if (!isBusy) break;
      return (await tenant.view()).messages;
    };
    return () => cluster.stop().then(() => void service.close());
  });

  test('an answer of 10 kB in 2,000 pieces sends less than 1.5 MB between the members', async () => {
    const before = sentBytes();
    expect((await ask('story', 'Tell a story')).at(-1)?.text?.length).toBeGreaterThan(10_000);
    expect(sentBytes() - before).toBeLessThan(1_500_000);
  });

  test.for(['refuse', 'break off'])('a turn ends with a notice if the model is told to %s', async (text) => {
    expect((await ask(text, text)).at(-1)?.role).toBe('notice');
  });

  test.for(['length', 'content_filter'])('an answer that ends with %s is kept, with a notice', async (reason) => {
    replies.push({ body: event({ content: 'Half' }, reason) });
    expect(await ask(reason, 'Why?')).toMatchObject([{}, { text: 'Half' }, { role: 'notice' }]);
  });

  test('the text of a broken answer stays until a later attempt has text', async () => {
    replies.push({ body: event({ content: 'Half' }) }, { status: 400, body: '' });
    expect(await ask('kept', 'Why?')).toMatchObject([{}, { text: 'Half' }, { role: 'notice' }]);
    replies.push({ body: event({ content: 'Half' }) }, { body: event({ content: 'Whole' }, 'stop') });
    expect(await ask('replaced', 'Why?')).toMatchObject([{}, { text: 'Whole' }]);
  });

  test('the error of an attempt has the wait that the service asks for', async () => {
    const instance = {
      history: async () => [{ id: 1, role: 'user', text: 'Why?' }],
      setActivity: async () => undefined,
    };
    for (const [after, expected] of [
      ['8', { retryAfterMs: 8_000 }],
      ['Fri, 01 Jan 2100 00:00:00 GMT', { retry: false }],
    ] as const) {
      replies.push({ status: 429, headers: { 'retry-after': after }, body: '' });
      await expect(
        effects.answer.call({ instance, signal: new AbortController().signal }, 'step'),
      ).rejects.toMatchObject(expected);
    }
  });

  test('after a turn without an answer, the roles still alternate', async () => {
    replies.push({ status: 401, body: '{}' });
    await ask('alternating', 'First');
    await ask('alternating', 'Second');
    expect(lastRequest).toMatchObject({ messages: [{}, { role: 'user' }, { role: 'assistant' }, { role: 'user' }] });
  });

  const questionsSent = (): string[] =>
    (lastRequest as { messages: { role: string; content: string }[] }).messages
      .filter(({ role }) => role === 'user')
      .map(({ content }) => content);
  const TOO_LONG = { status: 400, body: '{ "error": { "message": "Too long" } }' };
  const SHORT_ANSWER = { body: event({ content: 'Yes' }, 'stop') };

  test.for([
    ['is refused', TOO_LONG, ['Second']],
    [
      'is refused in the stream',
      { body: 'data: { "error": { "message": "Context length exceeded" } }\n\n' },
      ['Second'],
    ],
    [
      'meets a wrong key',
      { status: 400, body: '{ "error": { "message": "API key not valid" } }' },
      ['First', 'Second'],
    ],
  ] as const)(
    'a question that %s stays on the page, and in the history only if it is not to blame',
    async ([user, reply, sent]) => {
      replies.push(reply, SHORT_ANSWER);
      await ask(user, 'First');
      expect(await ask(user, 'Second')).toMatchObject([{ text: 'First' }, { role: 'notice' }, {}, { text: 'Yes' }]);
      expect(questionsSent()).toEqual(sent);
    },
  );

  test('a chat that outgrows the context is sent again with fewer turns', async () => {
    replies.push(SHORT_ANSWER, SHORT_ANSWER, SHORT_ANSWER, TOO_LONG, SHORT_ANSWER);
    for (const text of 'abc') await ask('outgrown', text);
    expect((await ask('outgrown', 'd')).at(-1)).toMatchObject({ text: 'Yes' });
    expect(questionsSent()).toEqual(['c', 'd']);
  });

  async function nextRequest(): Promise<ServerResponse> {
    const response = await new Promise<ServerResponse>((resolve) => (takeOver = resolve));
    takeOver = undefined;
    return response;
  }

  test('the view shows that a model reasons, and the answer lacks the reasoning', async () => {
    const [request, ended] = [nextRequest(), ask('thinker', 'Why?')];
    const response = await request;
    response.write(event({ reasoning_content: 'Hm.' }));
    await until('it is shown', async () => (await viewOf('thinker')).activity !== '');
    response.write(event({ content: 'Because' }));
    await until('it is no longer shown', async () => (await viewOf('thinker')).activity === '');
    response.end(event({}, 'stop'));
    expect(await ended).toMatchObject([{}, { text: 'Because' }]);
  });

  test('an attempt ends if not even headers come, and the view shows that', async () => {
    using timers = vi.spyOn(globalThis, 'setTimeout');
    const [request, ended] = [nextRequest(), ask('silence', 'Why?')];
    await request;
    const second = nextRequest();
    timers.mock.calls.findLast(([, ms]) => ms === 120_000)![0]();
    const response = await second;
    expect((await viewOf('silence')).activity).not.toBe('');
    response.end(SHORT_ANSWER.body);
    expect(await ended).toMatchObject([{}, { text: 'Yes' }]);
  });

  test('the model gets its calls back in one message, with their reasoning and metadata', async () => {
    const calls = [
      { index: 0, id: 'a', ...CLOCK_CALL, ...SIGNATURE },
      { index: 1, id: 'b', ...CLOCK_CALL },
    ];
    replies.push({ body: event({ reasoning_content: 'Hm.', content: 'Wait.', tool_calls: calls }, 'tool_calls') });
    await ask('reasoning', 'Why?');
    const answer = { content: 'Wait.', reasoning_content: 'Hm.', tool_calls: [SIGNATURE, CLOCK_CALL] };
    expect(lastRequest).toMatchObject({ messages: [{}, { role: 'user' }, answer, { role: 'tool' }, { role: 'tool' }] });
  });

  test.for([
    ['a generator', 'progress', /: sunny$/],
    ['a schema that transforms', 'year {"day": "2027-03-01"}', /: 2027$/],
    ['toModelOutput', 'person', /: Ada$/],
    ['a result of 800,000 NULs', 'zeros', /got 300\d{3} characters/],
  ] as const)('the model gets the result of a tool with %s', async ([, text, expected], { task }) => {
    expect((await ask(task.id, text)).at(-1)?.text).toMatch(expected);
  });

  test('a call with a wrong input is not run, and the model gets the error', async () => {
    expect(await ask('wrong', 'remind {"seconds": -1}')).toMatchObject([
      { role: 'user' },
      { role: 'tool', text: expect.stringMatching(/^Error/) },
      { role: 'assistant' },
    ]);
  });
});

/** accounts.ts needs the example's packages, so its types are not known here. */
type Accounts = { migrations: string[]; commands: { write(db: Database, sql: string, values: string[]): void } };

async function say(page: Page, text: string): Promise<void> {
  // A form takes no question while its last one is on its way.
  await expect.poll(() => page.getByLabel('Message').inputValue(), PATIENCE).toBe('');
  await page.getByLabel('Message').fill(text);
  await page.getByRole('button', { name: 'Send' }).click();
}

test.skipIf(findChromium() === undefined)(
  'two tabs get one whole answer although its member is killed, and then a tool, a stop, a reminder and the session work',
  async () => {
    await using running = new AsyncDisposableStack();
    const base = (await freePorts(9))[0]! - 1;
    const runtimes: RuntimeName[] = ['node', 'deno', 'node'];
    const { scripts } = JSON.parse(await readFile(`${cwd}/package.json`, 'utf8'));
    // Each member says when it calls the model.
    const mock = await readFile(`${cwd}/mock-model.ts`, 'utf8');
    await writeFile(`${cwd}/mock-model.ts`, mock.replace('const chunks', "console.log('answering'); const chunks"));
    const start = (runtime: RuntimeName, at: number): Subprocess => {
      const flags = runtime === 'deno' ? scripts['deno:serve'].match(/--allow\S+/g) : [];
      const { command, args } = commandLine(runtime, flags, 'server.ts');
      const env = { BASE_PORT: `${base}`, MODEL_URL: '' };
      return running.use(new Subprocess(command, [...args, `${at + 1}`], { cwd, env }));
    };
    const members = [start(runtimes[0]!, 0)];
    // The others start later than a call of the first member would wait.
    const apart = sleep(13_000);
    const explain = (): string => members.map(({ lastOutput }) => lastOutput).join('\n');
    const urls = [7, 8, 9].map((offset) => `http://127.0.0.1:${base + offset}/`);
    const browser = running.use(
      await chromium.launch({ executablePath: findChromium() ?? '', args: [...CHROMIUM_FLAGS] }),
    );
    await apart;
    members.push(start(runtimes[1]!, 1), start(runtimes[2]!, 2));
    for (const url of urls) await until('the page is served', () => fetch(url), { retryErrors: true, explain });

    expect(await readFile(`${cwd}/data/.gitignore`, 'utf8')).toBe('*\n');

    const errors: Error[] = [];
    const context = (await browser.newContext()).on('weberror', (event) => errors.push(event.error()));
    context.setDefaultTimeout(PATIENCE.timeout);
    const tabs = [await context.newPage(), await context.newPage()] as const;
    const [first, second] = tabs;
    await first.goto(urls[0]!);
    await first.getByLabel('Email').fill('ada@example.com');
    await first.getByLabel('Password').fill('a long password');
    await first.getByRole('button', { name: 'Create account' }).click();
    await first.getByText('Mock model').waitFor();
    await second.goto(urls[1]!);
    for (const tab of tabs) await tab.getByText('Say hello').waitFor();

    await say(first, 'Tell a story');
    await second.locator('#draft', { hasText: '1010' }).waitFor();
    const killed = await until('a member answers', () =>
      members.find(({ lastOutput }) => lastOutput.includes('answering')),
    );
    await killed.end('SIGKILL');
    const numbers = Array.from({ length: 2_000 }, (_, index) => 1_001 + index).join(' ');
    for (const tab of tabs)
      await expect
        .poll(() => tab.locator('#messages > *').allTextContents(), PATIENCE)
        .toEqual(['Tell a story', expect.stringMatching(new RegExp(`^\\D+${numbers}\\D+$`))]);
    expect(members.filter(({ lastOutput }) => lastOutput.includes('answering')).length).toBeGreaterThan(1);

    await say(second, 'readPage');
    await first.getByText('got 300000 characters from the tool: <b>').first().waitFor();

    await say(first, 'Tell a story');
    await second.locator('#draft', { hasText: '1010' }).waitFor();
    await second.getByRole('button', { name: 'Stop' }).click();
    await first.getByText('Stopped.').waitFor();

    await say(first, 'Remind me in 1 second to drink water');
    await second.locator('.reminder', { hasText: 'drink water' }).waitFor();

    const tooLong = 'x'.repeat(10_001);
    await say(first, tooLong);
    await first.locator('#problem:not(:empty)').waitFor();
    expect(await first.getByLabel('Message').inputValue()).toBe(tooLong);

    // Two days pass for the session and for its cookie. A visit renews both.
    const [one, other] = urls.filter((_, at) => members[at] !== killed);
    const client = running.use(await connect([1, 2, 3].map((offset) => `ws://127.0.0.1:${base + offset}`)));
    const inFiveDays = new Date(Date.now() + 5 * DAY_MS);
    for (const tab of tabs) await tab.goto('about:blank');
    await client
      .machine<Accounts>('accounts')
      .of('all', { timeoutMs: PATIENCE.timeout })
      .write('UPDATE session SET expiresAt = ?', [inFiveDays.toJSON()]);
    await context.addCookies((await context.cookies()).map((cookie) => ({ ...cookie, expires: +inFiveDays / 1_000 })));
    await first.goto(one!);
    await first.getByText('Mock model').first().waitFor();
    expect((await context.cookies())[0]!.expires * 1_000).toBeGreaterThan(+inFiveDays + DAY_MS);

    await second.goto(other!);
    await second.getByText('Stopped.').waitFor();
    await first.getByRole('button', { name: 'Sign out' }).click();
    await first.getByLabel('Email').waitFor();
    await second.evaluate("dispatchEvent(new Event('focus'))").catch(() => 'It may be loading already.');
    await second.getByLabel('Email').waitFor();

    await second.getByLabel('Email').fill('ada@example.com');
    await second.getByLabel('Password').fill('a long password');
    await second.getByRole('button', { name: 'Sign in' }).click();
    await second.locator('#chat:not(.old)', { hasText: 'Stopped.' }).waitFor();
    for (const member of members) await member.end('SIGKILL');
    await second.locator('#chat.old', { hasText: 'Stopped.' }).waitFor();
    expect(errors).toEqual([]);
  },
);
