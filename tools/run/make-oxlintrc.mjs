// Writes .oxlintrc.json, including the allowed imports between packages (see docs/architecture.md) and between the
// folders of packages/cluster. Change the rules here: the JSON file is generated, and committed for the sake of editors.
// With --check, this program only compares it.
import { readFileSync, writeFileSync } from 'node:fs';

/** Packages that almost every other package may import. */
const OPEN = ['errors', 'runtime', 'bytes'];

/** The packages that each package may import. */
const IMPORTS = {
  'packages/raft-core': [],
  'packages/errors': [],
  'packages/runtime': [],
  'packages/bytes': [],
  'packages/wire': [...OPEN, 'raft-core'],
  'packages/transport': OPEN,
  'packages/storage': [...OPEN, 'raft-core'],
  'packages/routing': OPEN,
  'packages/transport-ws': [...OPEN, 'transport'],
  'packages/quic-transport-ponyfill': [],
  'packages/transport-quic': [...OPEN, 'transport', 'quic-transport-ponyfill'],
  'packages/transport-message-port': [...OPEN, 'transport'],
  'packages/storage-browser': [...OPEN, 'storage', 'raft-core'],
  'packages/storage-node': [...OPEN, 'storage', 'raft-core'],
  'packages/cluster': [...OPEN, 'raft-core', 'wire', 'transport', 'storage', 'routing'],
  'packages/kv': [...OPEN, 'cluster', 'transport', 'routing', 'wire'],
  'packages/kv/src/protocol': [...OPEN, 'routing', 'wire'],
  'packages/client': [...OPEN, 'kv/protocol', 'transport', 'routing', 'wire'],
  'packages/linearizability': [],
  'packages/simulator': [
    ...OPEN,
    'linearizability',
    'client',
    'kv',
    'cluster',
    'routing',
    'storage',
    'transport',
    'wire',
    'raft-core',
    'testing',
  ],
  'packages/testing': [...OPEN, 'client', 'kv', 'cluster', 'routing', 'storage', 'transport', 'wire', 'raft-core'],
};

/** Packages that may import modules of a runtime. All others in packages/ are portable. */
const RUNTIME_BOUND = [
  'packages/transport-ws',
  'packages/transport-quic',
  'packages/quic-transport-ponyfill',
  'packages/storage-node',
  'packages/runtime',
];

/** The folders of packages/cluster. Each may only import those before it. */
const CLUSTER_FOLDERS = [
  'group',
  'multi-raft',
  'snapshot',
  'raft-loop',
  'session',
  'metadata',
  'lifecycle',
  'liveness',
  'membership',
  'bootstrap',
  'standalone',
  'refounding',
  'split',
  'rebalancer',
  'observability',
];

const TESTS = ['**/*.test.ts', '**/test/**', '**/e2e/**', '**/testdata/**'];
const CROSSING = {
  regex: '^(\\.\\./)+(packages|apps|tools)/|^(\\.\\./)+[a-z-]+/(src|dist)/',
  message: 'Import other packages by name, not by path.',
};

function patterns(folder, allowed = IMPORTS[folder]) {
  const list = [
    CROSSING,
    {
      // Globs instead of a regular expression, as oxlint does not support look-ahead.
      group: [
        '@flotilla/*',
        '@flotilla/*/*',
        ...allowed.flatMap((name) =>
          name.includes('/') ? [`!@flotilla/${name}`] : [`!@flotilla/${name}`, `!@flotilla/${name}/*`],
        ),
      ],
      message:
        allowed.length === 0
          ? 'This package may not import other packages.'
          : `${folder} may only import ${allowed.join(', ')}.`,
    },
  ];
  if (!RUNTIME_BOUND.includes(folder)) {
    list.push({
      regex: '^(node:|jsr:|npm:|fs$|path$|os$|net$)',
      message: 'This package is portable and may not import modules of a runtime.',
    });
  }
  return list;
}

/**
 * Globals that the type libraries declare, but the oldest Node version in `engines` lacks. Its modules need no such list,
 * as @types/node has that version.
 */
const MISSING_ON_NODE_22 = [
  'AsyncDisposableStack',
  'CloseEvent',
  'DisposableStack',
  'ErrorEvent',
  'EventSource',
  'Float16Array',
  'SuppressedError',
  'URLPattern',
];

const restrict = (list) => ({ 'no-restricted-imports': ['error', { patterns: list }] });
const overrides = Object.keys(IMPORTS).map((folder) => ({
  files: [
    folder.includes('/src/') ? `${folder}/**` : `${folder}/src/**`,
    ...(folder === 'packages/kv/src/protocol' ? [`${folder}.ts`] : []),
  ],
  rules: restrict(patterns(folder)),
}));
// The command line of this package runs on Node. The build bundles its imports, so that the package has no dependencies.
overrides.push({
  files: ['packages/linearizability/src/main.ts'],
  rules: restrict(
    patterns('packages/linearizability', ['bytes']).filter(
      ({ regex }) => regex === undefined || !regex.includes('node:'),
    ),
  ),
});
for (const [position, name] of CLUSTER_FOLDERS.entries()) {
  const later = CLUSTER_FOLDERS.slice(position + 1);
  if (later.length === 0) continue;
  overrides.push({
    files: [`packages/cluster/src/${name}/**`],
    rules: restrict([
      ...patterns('packages/cluster'),
      {
        regex: `^(\\.\\./)+(${later.join('|')}|raft-node|cluster-node|index)(/|\\.js$)`,
        message: `${name} comes before that folder and may not import it. Declare an interface here instead.`,
      },
    ]),
  });
}
overrides.push({
  files: TESTS,
  rules: {
    'no-restricted-imports': 'off',
    'no-restricted-globals': 'off',
    'typescript/no-non-null-assertion': 'off',
    'typescript/require-array-sort-compare': 'off',
    // These files are in no TypeScript project that the linter knows, so it cannot resolve some of their types.
    'typescript/no-redundant-type-constituents': 'off',
  },
});
overrides.push({ files: ['**/*.d.ts'], rules: { 'no-var': 'off' } });

const configuration = {
  $schema: './node_modules/oxlint/configuration_schema.json',
  plugins: ['typescript', 'import', 'unicorn', 'oxc', 'promise'],
  categories: { correctness: 'error' },
  ignorePatterns: ['**/dist/**', '**/testdata/**', 'node_modules/**'],
  rules: {
    'import/no-cycle': 'error',
    'import/no-self-import': 'error',
    'import/no-duplicates': 'error',
    'no-empty': 'error',
    'no-var': 'error',
    'prefer-const': 'error',
    eqeqeq: 'error',
    'no-eval': 'error',
    'no-restricted-imports': ['error', { patterns: [CROSSING] }],
    'no-restricted-globals': [
      'error',
      ...MISSING_ON_NODE_22.map((name) => ({ name, message: 'Not available in Node 22.12, which engines allows.' })),
    ],
    'typescript/no-explicit-any': 'error',
    'typescript/no-non-null-assertion': 'error',
    'typescript/consistent-type-imports': 'error',
    'typescript/no-floating-promises': 'error',
    'typescript/no-misused-promises': 'error',
    'typescript/switch-exhaustiveness-check': ['error', { considerDefaultExhaustiveForUnions: true }],
    // Methods are passed with their object wherever it matters; test doubles are plain objects.
    'typescript/unbound-method': 'off',
    // `await` without a promise waits for a microtask; strings are spread to get code points.
    'typescript/await-thenable': 'off',
    'typescript/no-misused-spread': 'off',
    'no-control-regex': 'off',
    'typescript/only-throw-error': [
      'error',
      { allowRethrowing: true, allowThrowingUnknown: true, allowThrowingAny: true },
    ],
  },
  overrides,
};

const target = new URL('../../.oxlintrc.json', import.meta.url);
const text = `${JSON.stringify(configuration, null, 2)}\n`;
if (process.argv.includes('--check')) {
  if (readFileSync(target, 'utf8') !== text) {
    process.stderr.write('.oxlintrc.json differs from tools/run/make-oxlintrc.mjs: run npm run fix\n');
    process.exit(1);
  }
} else {
  writeFileSync(target, text);
}
