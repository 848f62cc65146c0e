// knip finds unused files, exports and dependencies, and imports that package.json does not list. It knows the exports
// of each package and its tests; this file adds the programs that are started by path. `!` marks production code.
import { globSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { KnipConfig } from 'knip';

interface Manifest {
  readonly dependencies?: Record<string, string>;
  readonly flotilla?: { readonly entries?: readonly string[] };
}

const manifestAt = (path: string): Manifest => JSON.parse(readFileSync(path, 'utf8')) as Manifest;

/** Besides `flotilla.entries` of package.json: what a test, a script or a benchmark bundles or starts by itself. */
const STARTED_BY_PATH: Record<string, readonly string[]> = {
  'apps/playground': ['src/main.tsx!', 'src/simulated/record-opening.ts!', 'examples/*/*.ts!'],
  'packages/6-entry/flotilla': [
    'e2e/{chat,counting}-program.mjs',
    'e2e/tenants-program.mjs',
    'e2e/soak/member-program.mjs',
    'test/stored-data/{write,write-tabs,tabs-page}.mjs',
  ],
  'packages/4-applications/node': ['build-console.mjs'],
  'packages/2-multi-raft/quic-transport-ponyfill': ['test/browser-servers.ts', 'test/processes/typescript-imports.mjs'],
  'packages/4-applications/sqlite': ['test/testdata/write-single-databases.mjs'],
  'packages/4-applications/sqlite-engine': ['build-thread.mjs', 'src/threads/thread-main.ts!'],
  'packages/2-multi-raft/storage-node': ['test/{appending,owning}-child.ts'],
  'tools/checks': ['src/pack-once.mjs'],
  'tools/proof/planted-bugs': ['src/suite/suite.ts!'],
  'tools/proof/simulate': ['test/testdata/hashes.ts'],
};

/**
 * Programs and libraries that tests find in node_modules without importing them. Release 0.3.0 needs hono, and 0.11
 * needs sorted-btree.
 */
const FOUND_BY_PATH = ['@arethetypeswrong/cli', '@currentspace/http3', 'hono', 'sorted-btree', 'workerd'];

/** The optional peer of `flotilla/react`, which the compiler and the tests of the package need. */
const PEERS = ['react'];

/** Packages of the workspace that the examples and their tests import. */
const FOR_EXAMPLES = [/^@flotilla\/(fleet|client|cluster|kv|runtime|storage-browser|transport.*)$/];

/** Dependencies that only a bundle imports. */
const BUNDLED: Record<string, string[]> = {
  'apps/playground': ['@fontsource-variable/inter'],
  'packages/5-proof/linearizability': ['@flotilla/bytes'],
  'packages/4-applications/node': ['@flotilla/console'],
};

const workspaces = globSync('{packages/*,apps,tools,tools/proof}/*/package.json').map((path) => {
  const folder = dirname(path).replaceAll('\\', '/');
  const built = (manifestAt(path).flotilla?.entries ?? []).map((entry) => `${entry}!`);
  const entry = [...built, ...(STARTED_BY_PATH[folder] ?? []), '**/*.test.{ts,mjs}'];
  return [folder, { entry, project: ['**/*.{ts,tsx,mjs}!'], ignoreDependencies: BUNDLED[folder] ?? [] }] as const;
});

const config: KnipConfig = {
  workspaces: {
    '.': {
      entry: [
        'tools/build/{block-folder-browser,build,bundle,sandbox-globals}.mjs',
        'tools/ci/{run,run-nightly-share}.mjs',
        'tools/lock/complete-lock.mjs',
        'vitest.config.ts',
        'examples/*/{main,serve,server,conformance}.ts',
        'examples/**/*.test.ts',
        'tools/vitest/{seed-properties,restore-globals,*.test}.ts',
        'tools/vitest/load-sources.mjs',
      ],
      project: ['*.ts', '{tools,examples}/**/*.{ts,mjs}'],
      // Only the bundle imports these; its build compares them with those of the bundled packages.
      ignoreDependencies: [
        ...Object.keys(manifestAt('package.json').dependencies ?? {}),
        ...FOUND_BY_PATH,
        ...PEERS,
        ...FOR_EXAMPLES,
        // The site has a manifest of its own, outside the workspace.
        'vitepress',
      ],
    },
    ...Object.fromEntries(workspaces),
  },
  // The programs of a user, whose packages the tests install elsewhere.
  ignore: ['tools/checks/testdata/**', 'examples/assistant/**'],
  // Only the bundle imports `#load-engine`.
  ignoreIssues: { 'package.json': ['subpaths'] },
  // An exported function may name a type of its own file.
  ignoreExportsUsedInFile: { interface: true, type: true },
  ignoreBinaries: [
    'caddy',
    'cc',
    'fallocate',
    'flotilla',
    'go',
    'mount',
    'nx',
    'openssl',
    'prlimit',
    'promtool',
    'script',
    'umount',
    'unshare',
  ],
  // The native QUIC library is an optional peer that is imported on request. Two limits may have the same value.
  exclude: ['optionalPeerDependencies', 'duplicates'],
  // The projects in vitest.config.ts depend on the command line.
  vitest: false,
};

export default config;
