// The package `flotilla` in the test runners that applications use, without any polyfill or preset of ours.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { COMMON_JS_EXAMPLE } from '../src/examples.mjs';
import { guideProject, startServer } from '../src/frameworks-guide.mjs';
import { start } from '../src/processes.mjs';
import { environment } from '../src/user-computer.mjs';

const JEST = ['node_modules/jest/bin/jest.js', '--ci'];
const VITEST = ['node_modules/vitest/vitest.mjs', 'run'];
const PACKAGES = ['jest@30.5.2', 'ts-jest@29.4.15', 'typescript@5.9.3', 'vitest@5.1.2', 'bun@1.5.0'];
const JSDOM = ['jest-environment-jsdom@30.5.2', 'jsdom@31.3.0'];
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

let fleet;
let cwd;

beforeAll(async () => {
  fleet = await startServer();
  cwd = guideProject({ address: fleet.at(1).listen, testdata: 'test-runners', packages: [...PACKAGES, ...JSDOM] });
}, 600_000);

afterAll(() => fleet?.[Symbol.asyncDispose]());

async function expectPassing(command, args) {
  const env = { ...environment(), ADDRESS: fleet.at(1).listen };
  const { code, output } = await start(command, args, { cwd, env }).ended;
  expect(code, output).toBe(0);
}

test.for([
  ['Jest', 'by-jest.test.js', untyped, JEST],
  ['ts-jest', 'by-ts-jest.test.ts', typed('@jest/globals'), [...JEST, '--preset=ts-jest']],
  ['Vitest', 'by-vitest.test.ts', typed('vitest'), VITEST],
])('%s runs a test with a LocalCluster', async ([, file, code, args]) => {
  writeFileSync(join(cwd, file), code);
  await expectPassing(process.execPath, [...args, file]);
});

test.for([
  ['Jest', [...JEST, 'jest-scenario']],
  ['Jest with jsdom', [...JEST, '--env=jsdom', 'jest-scenario']],
  [
    'Jest with fake timers from the start',
    [...JEST, '--config={"fakeTimers":{"enableGlobally":true}}', 'jest-scenario'],
  ],
  ['Vitest', [...VITEST, 'vitest-scenario', 'visits']],
  ['Vitest with jsdom', [...VITEST, '--environment=jsdom', 'vitest-scenario', 'visits']],
  // This sandbox has no Web Crypto.
  [
    'Vitest with jsdom in a sandbox',
    [...VITEST, '--environment=jsdom', '--pool=vmThreads', '-t=^(?!a token)', 'vitest-scenario'],
  ],
])('%s runs the tests of an application', ([, args]) => expectPassing(process.execPath, args));

test('so does Bun', () => expectPassing(join(cwd, 'node_modules/.bin/bun'), ['test', 'bun-scenario']));
