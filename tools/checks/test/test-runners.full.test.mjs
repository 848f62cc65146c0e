// The package `flotilla` in the test runners that applications use, without any settings.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, inject, test } from 'vitest';
import { COMMON_JS_EXAMPLE } from '../src/examples.mjs';
import { start } from '../src/processes.mjs';
import { environment, projectWith } from '../src/user-machine.mjs';
import { root } from '../src/workspace.mjs';

const JEST = ['node_modules/jest/bin/jest.js', '--ci'];
const untyped = `${COMMON_JS_EXAMPLE}test('greets', async () => expect(await greet()).toBe('hello'), 60_000);\n`;
const typed = (runner) => `import { expect, test } from '${runner}';
import { LocalCluster } from 'flotilla/testing';
test('greets', async () => {
  const cluster = await LocalCluster.start({ nodes: 1 });
  await cluster.client.put('greeting', 'hello');
  expect((await cluster.client.get('greeting'))?.text()).toBe('hello');
  await cluster.stop();
}, 60_000);
`;

let cwd;

beforeAll(() => {
  cwd = projectWith(inject('flotilla').tarball, 'jest@30.5.2', 'ts-jest@29.4.15', 'typescript@5.9.3');
});

test.for([
  ['Jest', 'by-jest.test.js', untyped, JEST],
  ['ts-jest', 'by-ts-jest.test.ts', typed('@jest/globals'), [...JEST, '--preset=ts-jest']],
  ['Vitest', 'by-vitest.test.ts', typed('vitest'), [join(root, 'node_modules/vitest/vitest.mjs'), 'run']],
])('%s runs a test with a LocalCluster', async ([, file, code, args]) => {
  writeFileSync(join(cwd, file), code);
  const { code: exit, output } = await start(process.execPath, [...args, file], { cwd, env: environment() }).ended;
  expect(exit, output).toBe(0);
});
