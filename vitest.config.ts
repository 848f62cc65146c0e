// All tests of the repository, as Vitest projects. CONTRIBUTING.md says which tier runs which project.
import { playwright } from '@vitest/browser-playwright';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { parseCLI } from 'vitest/node';
import { findChromium } from './tools/proof/fleet/src/chromium.ts';
import { LongFilesFirst } from './tools/vitest/long-files-first.ts';
import { NIGHTLY_TESTS } from './tools/vitest/nightly-tests.ts';
import { SummaryReporter } from './tools/vitest/summary-reporter.ts';

type Project = TestProjectInlineConfiguration;
type ProjectOptions = NonNullable<Project['test']>;

const commandLine = parseCLI(['vitest', ...process.argv.slice(2)], { allowUnknownOptions: true });

/** Set by `npm run test:full`: adds the nightly tests. */
const isFull = process.env['FLOTILLA_FULL'] === '1';

const isFiltered = commandLine.filter.length > 0;

const LEFT_OUT = isFull || isFiltered ? [] : NIGHTLY_TESTS;

/** Seeds the property tests and the order of the tests in a file. */
const seed = Number(process.env['FLOTILLA_SEED'] ?? 1);
if (!Number.isSafeInteger(seed))
  throw new Error(`FLOTILLA_SEED must be an integer, got ${process.env['FLOTILLA_SEED']}`);

/** Tests import the sources of other packages, so that they never use an outdated build. */
const SOURCES = ['@flotilla/source'];
const NOT_OURS = ['**/node_modules/**', '**/dist/**'];
const UNIT_TESTS = '{packages/*,apps,tools,tools/proof}/*/{src,test}/**';
const CHECKS = 'tools/checks/test/**';

/** Tests of code whose result depends on the runtime: its clocks, text, cryptography, WebAssembly and ports. */
const DIFFERS_BY_RUNTIME = [
  'packages/*/{bytes,runtime,transport-message-port}/**/*.test.ts',
  'packages/3-store/client/src/json-lines/read-source.test.ts',
  'packages/5-proof/testing/src/local-cluster.test.ts',
  'packages/2-multi-raft/transport/src/proof/*.test.ts',
  'packages/*/*/src/golden.test.ts',
];

/**
 * The tests that Deno and Chromium repeat. Other portable code gives the same result everywhere, so its tests run on
 * Node, unless the command line names them. The full tests add the consensus core, which must be right on each runtime.
 */
const REPEATED = isFiltered
  ? ['packages/*/*/{src,test}/**/*.test.ts']
  : [...DIFFERS_BY_RUNTIME, ...(isFull ? ['packages/2-multi-raft/raft-core/{src,test}/**/!(*.slow).test.ts'] : [])];

/**
 * A worker holds all sources and results. With V8's defaults, the buffers of the tests make it mark them every few
 * seconds.
 */
const FEWER_COLLECTIONS = ['--initial-old-space-size=768', '--external-memory-accounted-in-global-limit'];

/** A tenth faster. The watch mode needs Vite, which knows the tests that import a file. */
const WITHOUT_VITE: ProjectOptions = {
  experimental: { viteModuleRunner: false, nodeLoader: false },
  execArgv: [
    ...FEWER_COLLECTIONS,
    `--conditions=${SOURCES.join()}`,
    `--import=${new URL('tools/vitest/load-sources.mjs', import.meta.url).href}`,
  ],
};

/** Unit tests on one runtime. `foo.test.ts` can run on any, `foo.<runtime>.test.ts` only on that one. */
function unitTests(runtime: 'node' | 'deno' | 'browser', { exclude = [], ...options }: ProjectOptions): Project {
  const others = ['node', 'deno', 'browser'].filter((name) => name !== runtime).map((name) => `**/*.${name}.test.ts`);
  return {
    resolve: { conditions: runtime === 'browser' ? [...SOURCES, 'browser', 'module', 'import', 'default'] : SOURCES },
    ssr: { resolve: { conditions: SOURCES } },
    // With the cache of a run of fewer tests, Vite finds the other dependencies late, and reloads a running test.
    optimizeDeps: { force: runtime === 'browser' },
    test: {
      exclude: [...NOT_OURS, CHECKS, ...others, ...exclude],
      setupFiles: ['tools/vitest/seed-properties.ts', 'tools/vitest/restore-globals.ts'],
      provide: { seed },
      ...(runtime === 'node' && commandLine.options.run === true ? WITHOUT_VITE : {}),
      // A worker loads each source once for all its files. Tests therefore undo what they change outside themselves.
      isolate: runtime === 'browser',
      restoreMocks: true,
      unstubGlobals: true,
      testTimeout: 120_000,
      hookTimeout: 60_000,
      ...options,
    },
  };
}

/** Tests of the built programs and packages, in real processes. */
function processTests({ exclude = [], ...options }: ProjectOptions): Project {
  // Node loads the built code itself, as it does for users. Through Vite, a busy client takes half as long again.
  const server = { deps: { external: [/\/dist\//] } };
  return {
    test: { exclude: [...NOT_OURS, ...exclude], server, testTimeout: 600_000, hookTimeout: 120_000, ...options },
  };
}

const fast = unitTests('node', {
  name: 'fast',
  include: [`${UNIT_TESTS}/*.test.ts`, 'tools/vitest/*.test.ts'],
  exclude: ['**/*.slow.*'],
});

const slow = unitTests('node', {
  name: 'slow',
  include: [`${UNIT_TESTS}/*.slow.{,node.}test.ts`],
  exclude: [...LEFT_OUT],
});

const deno = unitTests('deno', {
  name: 'deno',
  include: [
    '**/*.deno.test.ts',
    'packages/*/{storage-node,transport-ws,transport-quic}/**/*.test.ts',
    'packages/4-applications/node/src/http/http-drain.test.ts',
    'packages/4-applications/node/src/backups/{backup-tools,stores,typed-time}.test.ts',
    'packages/2-multi-raft/quic-transport-ponyfill/test/*.test.ts',
    'packages/4-applications/source-files/src/machine-files.test.ts',
    'packages/4-applications/sqlite-engine/src/{connection/recursion-check,connection/tenant-connection,running/bounded-rows,running/shared-runs,running/tenant-engine}.test.ts',
    'packages/4-applications/sqlite/test/{commands,convert,drizzle,migrations,statement-errors,tenants.slow}.test.ts',
    ...REPEATED,
  ],
  exclude: [
    'packages/*/{storage-browser,flotilla}/**',
    'packages/4-applications/node/**/!(http-drain|backup-tools|stores|typed-time).test.ts',
    // Recovery from lost packets is the job of QUIC itself. The ponyfill's slow tests cover that of Deno.
    ...(isFull ? [] : ['**/lossy-conformance.*']),
  ],
});

const chromium = (executablePath: string): Project =>
  unitTests('browser', {
    name: 'chromium',
    include: ['**/*.browser.test.ts', ...REPEATED],
    exclude: [
      'packages/*/{storage-node,transport-ws,transport-quic,node,source-files,sqlite,sqlite-engine,flotilla}/**',
      // A page cannot set the header Origin.
      'packages/3-store/http/test/origins.test.ts',
    ],
    globalSetup: ['packages/2-multi-raft/quic-transport-ponyfill/test/browser-servers.ts'],
    browser: {
      enabled: true,
      headless: true,
      screenshotFailures: false,
      provider: playwright({
        launchOptions: {
          executablePath,
          args: ['--disable-background-networking', '--disable-component-update', '--disable-sync', '--no-first-run'],
        },
      }),
      instances: [{ browser: 'chromium', name: 'chromium' }],
    },
  });

const SMOKE = 'apps/server/e2e/smoke.test.ts';

const smoke = processTests({ name: 'smoke', include: [SMOKE], testTimeout: 120_000 });

/**
 * Each of these tests has several processes with real timeouts. On two cores, a third worker saves no time, and
 * starves the others until their calls time out.
 */
const E2E: ProjectOptions = { testTimeout: 480_000, hookTimeout: 240_000, maxWorkers: 2, sequence: { groupOrder: 1 } };

const e2e = processTests({
  ...E2E,
  name: 'e2e',
  include: ['{packages/*,apps,tools/proof}/*/e2e/**/*.test.ts', 'examples/**/*.test.ts'],
  exclude: [SMOKE, ...LEFT_OUT, ...(isFull ? [] : ['**/*.full.test.*'])],
  env: { FLOTILLA_E2E_RUNTIMES: process.env['FLOTILLA_E2E_RUNTIMES'] ?? 'node,node,deno' },
});

/** In `e2e`, the first server of a test runs on Node. These tests are about what a server asks of its runtime. */
const e2eOnDeno = processTests({
  ...E2E,
  name: 'e2e-deno',
  include: [
    'apps/server/e2e/{command-line,disk,http,isolate,main-job,network,process,quic,startup,tls,waiting}.test.ts',
  ],
  env: { FLOTILLA_E2E_RUNTIMES: 'deno' },
});

/** The checks that need no tarball, and take seconds. */
const RULES = `${CHECKS}/{layers,house-rules,public-api}.test.mjs`;

const rules = processTests({ name: 'rules', include: [RULES] });

const PACK_ONCE = 'tools/checks/src/pack-once.mjs';

const checks = processTests({
  name: 'checks',
  include: [`${CHECKS}/*.test.mjs`],
  exclude: [RULES, '**/*.full.test.*'],
  globalSetup: [PACK_ONCE],
});

const checksFull = processTests({
  name: 'checks-full',
  include: [`${CHECKS}/*.full.test.mjs`],
  globalSetup: [PACK_ONCE],
});

function projects(): Project[] {
  if ('Deno' in globalThis) return [deno];
  // `npx vitest` alone needs no build, no browser and no patience.
  const { filter, options } = commandLine;
  if (options.project === undefined) return filter.length === 0 ? [fast] : [fast, slow, smoke, e2e, rules, checks];
  const browser = findChromium();
  const all = [fast, slow, smoke, e2e, e2eOnDeno, rules, checks, checksFull];
  return browser === undefined ? all : [...all, chromium(browser)];
}

export default defineConfig({
  test: {
    projects: projects(),
    maxWorkers: '100%',
    sequence: { shuffle: { files: false, tests: true }, seed, sequencer: LongFilesFirst },
    // Many tests provoke warnings. Those of a test that passes would hide the output that matters.
    silent: 'passed-only',
    reporters: [process.stdout.isTTY ? 'default' : 'dot', new SummaryReporter(seed)],
  },
});
