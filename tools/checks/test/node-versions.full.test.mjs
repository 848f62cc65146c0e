// The Node versions that `engines` allows: the oldest one, and the one that the repository installs.
import { join } from 'node:path';
import { freePort } from '@flotilla/fleet';
import { beforeAll, describe, expect, inject, test } from 'vitest';
import { fetchNode } from '../src/fetch-tool.mjs';
import { examples, saveExamples } from '../src/pages.mjs';
import { run, start, untilPrinted } from '../src/processes.mjs';
import { emptyFolder, environment, projectWith } from '../src/user-computer.mjs';

const flotilla = inject('flotilla');
const server = inject('scoped').find(({ name }) => name === '@flotilla/server');
const OLDEST = `${flotilla.manifest.engines.node.replace('>=', '')}.0.0`;
const VERSIONS = [OLDEST, process.versions.node];

describe.for([
  { ...flotilla, needs: [flotilla] },
  { ...server, needs: inject('scoped') },
])('the command of $name', ({ name, manifest, needs }) => {
  let program;

  beforeAll(() => {
    program = join(projectWith(...needs.map(({ tarball }) => tarball)), 'node_modules', name, manifest.bin.flotilla);
  });

  test.for(VERSIONS)('keeps a key across a restart on Node %s', async (version) => {
    const node = fetchNode(version);
    const place = { cwd: emptyFolder(), env: environment(node) };
    const address = `ws://127.0.0.1:${await freePort()}`;
    const settings = [
      '--data-folder',
      'data',
      '--listen',
      address,
      '--seeds',
      address,
      '--founders=1',
      '--http',
      'http://127.0.0.1:0',
    ];
    const ask = (...args) => run(node, [program, ...args, '--endpoints', address], place);
    for (const isFirst of [true, false]) {
      const running = start(node, [program, 'serve', ...settings, '--log-format', 'json'], place);
      await untilPrinted(running, /"phase":"ready"/);
      if (isFirst) await ask('kv', 'put', 'greeting', 'hello');
      expect(await ask('kv', 'get', 'greeting')).toBe('hello\n');
      expect(await ask('status')).toContain(address);
      const { code, output } = await running.end('SIGTERM');
      expect(code, output).toBe(0);
    }
  });
});

describe(`on Node ${OLDEST}`, () => {
  const cwd = saveExamples('examples-oldest-node');

  for (const { page, line, file, output } of examples.filter((one) => one.runs)) {
    test(`${page}:${line} runs`, async () => {
      expect(await run(fetchNode(OLDEST), [file], { cwd, env: environment() })).toEqual(output ?? expect.any(String));
    });
  }
});
