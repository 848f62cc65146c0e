import { readdir, truncate, writeFile } from 'node:fs/promises';
import { CHROMIUM_FLAGS, findChromium, freePort } from '@flotilla/fleet';
import { chromium } from 'playwright';
import { expect, test } from 'vitest';
import { backup, connect as connectTo, createTokenKey, signToken } from '../src/index.js';
import { PATIENT, tenantMembers } from './tenant-members.js';

const MARKUP = '<img src=x onerror="document.title=1">';

async function served(httpApi: 'local' | 'token', options: object = {}) {
  const members = await tenantMembers(1, 1, options);
  const [http, pages] = [`http://127.0.0.1:${await freePort()}`, `ws://127.0.0.1:${await freePort()}`];
  await members.start(0, { http, httpApi, listenPages: pages });
  return { ...members, ...(await members.connect()), http, pages };
}

test.skipIf(findChromium() === undefined)(
  'the console shows the servers of 64 groups on its first screen, the disk, and the rows and work of a tenant as text',
  async () => {
    const { http, tenants } = await served('local', { numGroups: 64 });
    await tenants.of('acme').add(MARKUP);
    await tenants.of('acme').refuseSoon('<b>no</b>');
    await tenants.of('acme').addAt(Date.now() + 3_600_000, 'later');
    await tenants.of('acme').fill(30);
    await using browser = await chromium.launch({ executablePath: findChromium() ?? '', args: [...CHROMIUM_FLAGS] });
    const page = await browser.newPage({ viewport: { width: 1_280, height: 800 } });
    await page.goto(`${http}/console`);
    const servers = await page.getByRole('region', { name: 'Servers' }).boundingBox();
    expect(servers!.y + servers!.height).toBeLessThan(800);
    await page.getByRole('region', { name: 'Groups' }).locator('.scroll-hint').waitFor();
    await page.getByRole('link', { name: 'Tenants' }).click();
    await page.getByRole('region', { name: 'Disk' }).waitFor();
    await page.getByRole('button', { name: 'Open' }).click();
    await page.getByText('Rows 1 to 20').waitFor();
    expect([await page.getByText(MARKUP).count(), await page.locator('img').count()]).toEqual([1, 0]);
    await page.getByText('add("later")').waitFor();
    await page.getByText('Error: <b>no</b>').waitFor();
    await page.getByRole('button', { name: 'Next' }).click();
    await page.getByText('Rows 21 to 31').waitFor();
    await page.getByRole('button', { name: 'flotilla_migrations' }).click();
    await page.getByText('CREATE TABLE calls').waitFor();
  },
);

test.skipIf(findChromium() === undefined)(
  'the console lists, copies out, replaces, removes and backs up tenants',
  async () => {
    const { http, tenants, at, output } = await served('local');
    await Promise.all([tenants.of(MARKUP).fill(2_000), tenants.of('b').add('x')]);
    await using browser = await chromium.launch({ executablePath: findChromium() ?? '', args: [...CHROMIUM_FLAGS] });
    const page = await browser.newPage({ viewport: { width: 390, height: 800 } });
    page.setDefaultTimeout(60_000);
    page.on('dialog', (dialog) => void dialog.accept());
    const press = (hasText: string, name: string) =>
      page.locator('tbody tr', { hasText }).getByRole('button', { name }).click();
    const save = async (name: string, click: Promise<void>) =>
      (await Promise.all([page.waitForEvent('download'), click]))[0].saveAs(at(name));
    expect(await (await fetch(`${http}/metrics`)).text()).toMatch(/^flotilla_tenants 2$/m);
    await page.goto(`${http}/console`);
    await page.getByRole('link', { name: 'Tenants' }).click();
    await save('copy', press(MARKUP, 'Copy out'));
    await page.getByLabel('SQLite file').setInputFiles(at('copy'));
    await page.getByLabel('Key').fill('b');
    await page.getByRole('button', { name: 'Copy in' }).click();
    await page.getByText('Copied the file').waitFor();
    expect(await tenants.of('b').count()).toBe(2_000);
    expect([await page.locator('img').count(), await page.evaluate('document.documentElement.scrollWidth')]).toEqual([
      0, 390,
    ]);
    await press(MARKUP, 'Remove');
    await page.getByText('Removed the tenant').waitFor();
    await save('saved', page.getByRole('link', { name: 'Download a backup' }).click());
    expect(JSON.parse(await output('backup inspect saved --json'))).toMatchObject({ tenants: { count: 1 } });
    await page
      .getByLabel('SQLite file')
      .setInputFiles({ name: 'text', mimeType: 'text/plain', buffer: Buffer.from('some text') });
    await page.getByRole('button', { name: 'Copy in' }).click();
    expect(await page.getByRole('alert').innerText()).toContain('SQLite database');
    const outcome = page.getByRole('region', { name: 'Outcome' });
    await page.setViewportSize({ width: 390, height: 400 });
    for (const top of [0, 10_000]) {
      await page.evaluate(`scrollTo(0, ${top})`);
      const { y, height } = (await outcome.boundingBox())!;
      expect([y >= 0, y + height <= 400], `scrolled to ${top}`).toEqual([true, true]);
    }
    await outcome.getByRole('button', { name: 'Dismiss' }).click();
    await outcome.waitFor({ state: 'detached' });
  },
);

test('a token calls only what it was granted, from a page or over HTTP, and only an operator gets files', async () => {
  const { http, pages, client } = await served('token');
  const { privateKey, publicKey } = await createTokenKey();
  await client.admin.tokens.addKey(publicKey);
  const tokenFor = (...grants: Parameters<typeof signToken>[1]['grants']) =>
    signToken(privateKey, { subject: 'ada', grants });
  const user = await tokenFor({ machine: 'default', key: 'a', commands: ['add'], queries: ['names'], follow: true });
  const reader = await tokenFor({ prefix: '_machine/', allow: ['read'] });
  const writer = await tokenFor({ prefix: '_machine/', allow: ['read', 'write'] });
  const everyKey = await tokenFor({ keyspace: 0, prefix: '', allow: ['read', 'write'] });
  const send = (token: string, request: string, body: BodyInit | null = null, headers = {}) => {
    const [method = '', path] = request.split(' ');
    return fetch(`${http}/v1/${path}`, { method, body, headers: { authorization: `Bearer ${token}`, ...headers } });
  };
  await using page = await connectTo(pages, { token: user });
  const mine = page.machine().of('a');
  expect(await mine['add']!('from a page')).toBe(1);
  const refused = [mine['fill']!(1), page.machine().of('b')['add']!('x'), page.machine().remove('a')];
  await Promise.all(refused.map((call) => expect(call).rejects.toMatchObject({ code: 'PermissionDenied' })));
  for (let repeat = 0; repeat < 2; repeat++) {
    const answer = await send(user, 'POST command', '{"key":"a","name":"add","args":["over HTTP"]}', {
      'idempotency-key': 'one',
    });
    expect(await answer.json()).toEqual({ result: 2 });
  }
  expect(await (await send(user, 'POST query', '{"key":"a","name":"names"}')).json()).toMatchObject({
    result: ['from a page', 'over HTTP'],
  });

  const file = await (await send(reader, 'GET tenant?key=a')).blob();
  const statuses = async (token: string): Promise<number[]> => {
    const answers = [];
    for (const request of [
      'GET tenants',
      'GET releases',
      'GET tenant/rows?key=a',
      'GET tenant?key=a',
      'PUT tenant?key=b',
      'DELETE tenant?key=b',
      'GET backup',
    ])
      answers.push(await send(token, request, request.startsWith('PUT') ? file : null));
    return answers.map(({ status }) => status);
  };
  for (const token of [user, everyKey]) expect(await statuses(token)).toEqual([403, 403, 403, 403, 403, 403, 403]);
  expect(await statuses(reader)).toEqual([200, 200, 200, 200, 403, 403, 403]);
  expect(await statuses(writer)).toEqual([200, 200, 200, 200, 200, 200, 403]);
  expect((await send(reader, 'GET tenant?key=b')).status).toBe(404);
  const put = async (body: Blob): Promise<number> =>
    (await send(writer, 'PUT tenant?key=b', body, { 'idempotency-key': 'file' })).status;
  expect([await put(file), await put(file), await put(new Blob(['?', file.slice(1)]))]).toEqual([200, 200, 422]);
});

test('a backup over HTTP that lacks a tenant is whole, and the member warns of it', async () => {
  const { http, tenants, at, running, output } = await served('local');
  await tenants.of('lost').add('x');
  const files = await readdir(at('0'), { recursive: true });
  await truncate(at(`0/${files.find((name) => name.endsWith('lost.sqlite'))}`), 4_096);
  await writeFile(at('saved'), await (await fetch(`${http}/v1/backup`)).bytes());
  expect(JSON.parse(await output('backup inspect saved --json'))).toMatchObject({ tenants: { damaged: ['lost'] } });
  await running[0]!.until('it warns', () => running[0]!.output.includes('storage.backup_incomplete'));
});

test.each(['HTTP', 'a client that then closes'])('backups that are left free their slots: %s', async (way) => {
  const { http, tenants, addresses } = await served('local', { numGroups: 1 });
  await tenants.of('a', PATIENT).fill(200_000);
  // A member has 64 slots.
  for (let left = 0; left < 66; left++) {
    await using client = await connectTo(addresses);
    let bytes = 0;
    for await (const chunk of way === 'HTTP' ? (await fetch(`${http}/v1/backup`)).body! : backup(client))
      if ((bytes += chunk.length) > 100_000) break;
  }
  expect((await fetch(`${http}/v1/tenant?key=a`)).status).toBe(200);
});

test('a backup whose client closes under it keeps only one slot, however many large tenants wait', async () => {
  const { http, tenants, addresses } = await served('local', { numGroups: 1 });
  for (const key of 'abcdefgh') await tenants.of(key, PATIENT).fill(20_000);
  for (let closed = 0; closed < 12; closed++) {
    await using client = await connectTo(addresses);
    const reader = backup(client).getReader();
    for (let bytes = 0; bytes < 100_000;) bytes += (await reader.read()).value!.length;
  }
  expect((await fetch(`${http}/v1/tenant?key=b`)).status).toBe(200);
});
