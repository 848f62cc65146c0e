// The Worker of the guide, from the tarball, in Cloudflare's runtime.
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { freePort } from '@flotilla/fleet';
import { build } from 'esbuild';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { guideProject, startServer, tokenFor } from '../src/frameworks-guide.mjs';
import { start } from '../src/processes.mjs';
import { read } from '../src/workspace.mjs';

const workerd = createRequire(import.meta.url)('workerd');
const OLDEST = /compatibility dates from ([\d-]+)/.exec(read('docs/guide/frameworks.md'))[1];
const DATES = [OLDEST, '2023-06-01', '2024-09-23', '2025-09-01', '2026-06-01', workerd.compatibilityDate];
const AS_WRANGLER = { platform: 'neutral', conditions: ['workerd', 'worker', 'browser'] };

let fleet;
let token;
let cwd;

beforeAll(async () => {
  fleet = await startServer();
  token = await tokenFor(fleet);
  cwd = guideProject({ address: fleet.at(1).listen });
}, 600_000);

afterAll(() => fleet?.[Symbol.asyncDispose]());

/** Expects that each of several requests, some of them at the same time, counts one visit. */
async function expectVisitsCounted({ date, flags = [], ...bundling }) {
  const outfile = join(cwd, 'bundle.js');
  await build({ absWorkingDir: cwd, entryPoints: ['worker.js'], outfile, bundle: true, format: 'esm', ...bundling });
  const address = `127.0.0.1:${await freePort()}`;
  writeFileSync(
    join(cwd, 'config.capnp'),
    `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [(name = "main", worker = .main), (name = "loopback", network = (allow = ["local"]))],
  sockets = [(name = "http", address = "${address}", http = (), service = "main")]);
const main :Workerd.Worker = (
  modules = [(name = "bundle.js", esModule = embed "bundle.js")],
  compatibilityDate = "${date}", compatibilityFlags = ${JSON.stringify(flags)},
  bindings = [(name = "FLOTILLA_URL", text = "${fleet.at(1).listen}"), (name = "FLOTILLA_TOKEN", text = "${token}")],
  globalOutbound = "loopback");`,
  );
  const program = start(workerd.default, ['serve', 'config.capnp'], { cwd });
  const visit = async () => (await fetch(`http://${address}/`)).text();
  const first = Number(await program.until('workerd answers', () => visit().catch(() => false), 60_000));
  const later = await Promise.all([visit(), visit(), visit()]);
  expect(
    later.map((count) => count - first).sort((a, b) => a - b),
    program.output,
  ).toEqual([1, 2, 3]);
}

test.for(DATES)('a Worker with the compatibility date %s uses a cluster', (date) =>
  expectVisitsCounted({ date, ...AS_WRANGLER }),
);

test.for([
  ['for Workers', AS_WRANGLER],
  ['for Node', { platform: 'node' }],
])('so does one with nodejs_compat that imports the main entry, bundled %s', ([, bundling]) =>
  expectVisitsCounted({
    date: '2026-06-01',
    flags: ['nodejs_compat'],
    alias: { 'flotilla/client': 'flotilla' },
    ...bundling,
  }),
);
