// The components and routes of the guide, from the tarball: in Next.js, and with React, Svelte and Vue alone.
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { answersOk, findChromium, freePort, PlainChromium, until } from '@flotilla/fleet';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { guideProject, startServer, tokenFor } from '../src/frameworks-guide.mjs';
import { run, start } from '../src/processes.mjs';
import { environment } from '../src/user-computer.mjs';

const PACKAGES = ['next@16.5.3', 'react@19.3.1', 'react-dom@19.3.1', 'svelte@5.63.0', 'vue@3.5.48'];
const HELPERS = ['mobx@7.1.8', 'immer@11.2.26', 'esbuild@0.28.2'];
const NEXT = 'node_modules/next/dist/bin/next';
const ALONE = ['react', 'svelte', 'vue'];

let fleet;
let project;

beforeAll(async () => {
  fleet = await startServer();
  const address = fleet.at(1).listen;
  const cwd = guideProject({ address, testdata: 'components', packages: [...PACKAGES, ...HELPERS] });
  project = {
    cwd,
    env: { ...environment(), ADDRESS: address, TOKEN: await tokenFor(fleet), NEXT_TELEMETRY_DISABLED: '1' },
  };
}, 600_000);

afterAll(() => fleet?.[Symbol.asyncDispose]());

test('our objects work in the reactive state of Vue, MobX and Svelte, and theirs are values', async () => {
  const output = await run(process.execPath, ['--conditions=browser', 'reactive-state.mjs'], project);
  expect(output).toBe('vue\nmobx\nsvelte\n');
});

test('components render on a server, and follow their keys through an outage', async ({ skip }) => {
  skip(findChromium() === undefined, 'Chromium is not installed');
  const rendered = await run(process.execPath, ['build.mjs'], project);
  expect(rendered).toBe(ALONE.map((name) => `${name}: … to do, offline\n`).join(''));
  for (const name of ALONE) {
    const page = `<meta charset="utf-8"><main></main><script type="module" src="/${name}.js"></script>`;
    writeFileSync(join(project.cwd, `public/${name}.html`), page);
  }
  const built = await start(process.execPath, [NEXT, 'build'], project).ended;
  expect(built.code, built.output).toBe(0);
  expect(built.output).not.toContain('node_modules/flotilla');

  const port = await freePort();
  const site = `http://127.0.0.1:${port}`;
  const next = start(process.execPath, [NEXT, 'start', '-H', '127.0.0.1', '-p', String(port)], project);
  await next.until('Next.js answers', () => answersOk(site), 60_000);
  const post = (path) => fetch(`${site}${path}`, { method: 'POST', body: 'open' });
  expect(await (await fetch(site)).text()).toContain('… to do, offline');
  expect([await (await post('/edge')).text(), await (await post('/edge')).text()], next.output).toEqual(['1', '2']);

  await using browser = await PlainChromium.launch(findChromium());
  const tabs = new Map();
  for (const path of ['/', ...ALONE.map((name) => `/${name}.html`)]) tabs.set(path, await browser.open(site + path));
  const allShow = async (text) => {
    for (const [path, tab] of tabs) {
      const shows = async () => (await tab.evaluate(`document.querySelector('p')?.textContent`)) === text;
      await until(`${path} shows "${text}"`, shows, { retryErrors: true, timeoutMs: 120_000 });
    }
  };
  await allShow('0 to do, live');
  expect((await post('/todos')).status).toBe(201);
  await allShow('1 to do, live');
  await fleet.at(1).kill();
  await allShow('1 to do, offline');
  const form = tabs.get('/react.html');
  const submit = () => form.evaluate(`document.forms[0].requestSubmit()`);
  const formHas = (selector, text) =>
    until(`${selector} matches ${text}`, async () =>
      text.test(await form.evaluate(`document.querySelector('${selector}').value`)),
    );
  await form.evaluate(`document.querySelector('input').value = 'typed'`);
  await submit();
  await formHas('output', /./);
  await formHas('input', /^typed$/);
  fleet.at(1).start();
  await fleet.at(1).ready();
  await allShow('1 to do, live');
  await submit();
  await formHas('input', /^$/);
  await allShow('2 to do, live');
});

test('under next dev, edited code keeps using the one client', async () => {
  const route = join(project.cwd, 'app/reload/route.js');
  mkdirSync(dirname(route), { recursive: true });
  const port = await freePort();
  const next = start(process.execPath, [NEXT, 'dev', '-H', '127.0.0.1', '-p', String(port)], project);
  for (const edit of [1, 2]) {
    appendFileSync(join(project.cwd, 'lib/db.js'), `// edit ${edit}\n`);
    writeFileSync(
      route,
      `import { getDb } from '../../lib/db.js';
      export async function POST() {
        const db = await getDb();
        await db.put('edit', '${edit}');
        return new Response('edit ${edit}, clients ' + (globalThis.clients ??= new Set()).add(db).size);
      }`,
    );
    const answer = await next.until(
      `edit ${edit} runs`,
      async () => {
        const response = await fetch(`http://127.0.0.1:${port}/reload`, { method: 'POST' }).catch(() => undefined);
        const text = await response?.text();
        return text?.startsWith(`edit ${edit}`) && text;
      },
      120_000,
    );
    expect(answer).toBe(`edit ${edit}, clients 1`);
  }
});
