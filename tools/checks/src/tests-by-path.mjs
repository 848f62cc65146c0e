// Which of the long tests `npm run check` runs for a change. Imports cannot tell: end-to-end tests start built programs
// and read pages, and nearly every test imports the client.
import { posix } from 'node:path';

const server = (...names) => names.map((name) => `apps/server/e2e/${name}.test.ts`);
const library = (...names) => names.map((name) => `packages/6-entry/flotilla/e2e/${name}.test.ts`);
const playground = (...names) => names.map((name) => `apps/playground/e2e/${name}.test.ts`);
const checks = (...names) => names.map((name) => `tools/checks/test/${name}.test.mjs`);
const SIMULATOR = 'packages/5-proof/simulator/src/simulate.slow.test.ts';

/**
 * Changed paths, and the tests that they need besides those of their own package. The first row that matches counts.
 */
export const TESTS_BY_PATH = [
  ['docs/{guide,reference}/**', [...checks('docs', 'install'), ...server('*-documented')]],
  ['{README.md,package.json,tools/build/**}', checks('docs', 'install', 'packages')],
  ['{docs/**,**/*.md}', checks('docs')],
  ['packages/2-multi-raft/raft-core/**', [SIMULATOR, 'tools/proof/etcd-conformance/**']],
  ['packages/*/{cluster,routing}/**', [SIMULATOR, ...server('members')]],
  ['packages/*/{storage,storage-node}/**', ['tools/proof/crash-points/**', ...server('disk')]],
  ['packages/*/{kv,protocol,wire,bytes}/**', [SIMULATOR, ...server('data', 'upgrade')]],
  ['packages/*/{client/src/machine,machine-format}/**', ['examples/booking/**']],
  [
    'packages/*/{backups,node/src/backups,node/src/restore,tenants/src/backup,client/src/backup}/**',
    ['packages/6-entry/flotilla/test/automatic-backups*', 'packages/5-proof/simulator/src/subjects/database-subject*'],
  ],
  ['packages/3-store/client/src/{presence,lock}/**', ['examples/rooms/**']],
  ['examples/{assistant,rooms}/**', checks('docs')],
  ['packages/3-store/client/**', server('clients', 'locks')],
  [
    'packages/*/{tenants,machine/src/deploys,source-files,sqlite-engine,sqlite/src/tenants,node/src/tenants}/**',
    [
      'tools/proof/crash-points/**',
      'packages/4-applications/sqlite/test/tenant*',
      'packages/5-proof/simulator/src/subjects/{tenant,deploy,database}-subject*',
      'packages/6-entry/flotilla/test/databases*',
      'examples/tracker/**',
      'examples/rooms/{rooms,sync}.test.ts',
      ...library('tenants', 'tenant-threads', 'console-tenants', 'followed-tenant'),
    ],
  ],
  ['packages/*/{sqlite,sqlite-engine}/**', [...server('convert', 'sqlite-upgrade'), ...checks('sqlite-versions')]],
  ['packages/*/{http,tokens,gateway,idempotency}/**', [...server('http-api'), 'examples/chat/**']],
  ['packages/*/{machine,flotilla}/**', [...library('typed-cluster', 'tabs'), 'examples/booking/**']],
  ['packages/*/{tabs,storage-browser,transport-message-port}/**', library('tabs')],
  ['packages/*/{runtime,transport,transport-ws}/**', server('network', 'tls', 'runtimes')],
  ['packages/*/*quic*/**', [...server('quic'), 'examples/three-runtimes/**']],
  ['packages/4-applications/node/**', [...server('startup', 'process', 'http'), ...library('lifecycle')]],
  ['packages/3-store/console/**', [...playground('console'), ...library('console-data')]],
  ['apps/server/src/**', server('command-line', 'keys-documented')],
  ['apps/playground/src/**', playground('playground', 'simulation')],
  [
    'tools/proof/process-nemesis/**',
    ['nemesis', 'tenants'].map((name) => `tools/proof/process-nemesis/e2e/${name}.test.ts`),
  ],
  ['examples/own-parts/**', checks('install')],
  ['deploy/**', [...server('kubernetes', 'monitoring', 'alerts'), ...checks('deployment-files')]],
  ['examples/deploy/**', checks('deployment-files')],
  ['tools/build/{publish,published-form}.mjs', checks('publish')],
  ['{.ci,.github,tools/ci}/**', checks('ci')],
];

const PACKAGE = /^(packages\/[^/]+|apps|examples|tools\/proof)\/[^/]+\//;

/** Chooses among the paths of the long `tests`. `uncovered` are the changed paths for which there is none. */
export function testsFor(changed, tests) {
  const chosen = new Set();
  const uncovered = [];
  for (const path of changed) {
    if (/\.test\.\w+$/.test(path)) {
      chosen.add(path);
      continue;
    }
    const [, patterns = []] = TESTS_BY_PATH.find(([pattern]) => posix.matchesGlob(path, pattern)) ?? [];
    const isNamed = (test) => patterns.some((pattern) => posix.matchesGlob(test, pattern));
    const folder = path.endsWith('.md') ? undefined : PACKAGE.exec(path)?.[0];
    const isOwn = (test) => folder !== undefined && test.startsWith(folder) && !test.includes('/e2e/');
    const needed = tests.filter((test) => isNamed(test) || isOwn(test));
    if (needed.length === 0) uncovered.push(path);
    for (const test of needed) chosen.add(test);
  }
  return { chosen: tests.filter((test) => chosen.has(test)), uncovered };
}
