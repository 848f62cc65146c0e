// The steps of `.ci/run` and of the full tests.

const vitest = (project, ...args) => ['vitest', 'run', '--project', project, ...args];
const npm = (script, ...args) => ['npm', 'run', '-s', script, ...(args.length > 0 ? ['--', ...args] : [])];
const proof = (name, ...args) => ['node', `tools/proof/${name}/dist/main.js`, ...args];
const torture = (seeds, ...args) => proof('simulate', 'torture', '--seeds', seeds, ...args);
const subject = (name, seeds, faultsMs) => torture(seeds, '--subject', name, '--faults-ms', String(faultsMs));
const range = (first, count) => `${first}..${first + count - 1}`;

const UNIT_TEST = /\/(src|test)\/.*\.test\.\w+$/;
const PROCESS_TEST = /(\/e2e\/|^examples\/).*\.test\.\w+$/;
const NOT_IN_PROGRAMS = [UNIT_TEST, PROCESS_TEST, /\.md$/, /^(docs|site|examples|deploy|api)\//];

/**
 * `commands` gets the seed of the run. `ignores` matches the files that cannot change the step's result, so that an
 * edit of them does not outdate it.
 */
const step = (name, commands, ignores = []) => ({ name, commands, ignores });

const fast = step('fast', () => [['npm', 'test']]);
const types = step('types', () => [npm('typecheck')]);
const lint = step('lint', () => [npm('lint'), ['npm', 'ci', '--dry-run', '--ignore-scripts', '--loglevel=error']]);
const site = step('site', () => [npm('site')], [UNIT_TEST, PROCESS_TEST]);
const checks = step('checks', () => [vitest('rules', '--project', 'checks')]);
const slow = step('slow', () => [vitest('slow', '--maxWorkers', '3')], [PROCESS_TEST]);
const deno = step('deno', () => [npm('test:deno', '--maxWorkers', '3')], [PROCESS_TEST]);
const chromium = step('chromium', () => [vitest('chromium')], [PROCESS_TEST]);
const e2e = (name, project, ...folders) => step(name, () => [vitest(project, ...folders)], [UNIT_TEST]);
const share = (name) => step(name, () => [['node', 'tools/ci/run-nightly-share.mjs', name]]);
const program = (name, commands) => step(name, commands, NOT_IN_PROGRAMS);

/** A proof that uses one core. The full tests run it beside the end-to-end tests, which often wait. */
const onOneCore = (name, commands) => ({ ...program(name, commands), isBackground: true });

/** `--every-fault` adds seeds until every kind of fault has occurred. */
const simulator = (seeds) => program('simulator', () => [torture(seeds, '--every-fault')]);

/** What `.ci/run` does. */
export const USUAL_STEPS = [
  fast,
  // Its result does not depend on the speed of the computer, so it can use the time in which other steps wait.
  // Later steps must not build the packages: that would replace the files that it runs.
  { ...simulator('1..6'), isBackground: true },
  types,
  lint,
  site,
  checks,
  { ...share('nightly-proof'), isBackground: true },
  slow,
  deno,
  chromium,
  e2e('e2e', 'e2e'),
  share('nightly-share'),
];

/** The full tests. They run with FLOTILLA_FULL=1, which adds the nightly tests and the long forms of others. */
export const PARTS = {
  code: [fast, types, lint, site, slow, deno, chromium],
  installs: [checks, step('checks-full', () => [vitest('checks-full')])],
  servers: [e2e('e2e-server', 'e2e', 'apps/server/'), e2e('e2e-deno', 'e2e-deno')],
  applications: [
    e2e('e2e-library', 'e2e', 'packages/'),
    e2e('e2e-examples', 'e2e', 'examples/', 'apps/playground/'),
    e2e('e2e-nemesis', 'e2e', 'tools/proof/'),
  ],
  proofs: [
    simulator('1..40'),
    program('new-seeds', (seed) => [torture(range(seed, 100))]),
    program('tenant-seeds', (seed) => [
      subject('tenants', '1..20', 60_000),
      subject('deploys', '1..20', 60_000),
      subject('databases', range(seed, 10), 60_000),
      subject('automatic-backups', range(seed, 10), 40_000),
      subject('mistakes', '1..20', 60_000),
      subject('canary', '1..20', 60_000),
      subject('machine-deploys', '1..20', 60_000),
    ]),
    program('engine-seeds', () => ['async-disk', 'async-memory'].map((name) => subject(name, '1..20', 40_000))),
    program('split-seeds', () => [
      ...['engine-splits', 'tenant-splits'].map((name) => subject(name, '1..20', 40_000)),
      subject('backup-splits', '1..4', 40_000),
    ]),
    onOneCore('slow-links', () => [proof('simulate', '--slow-links', '--seeds', '1..40')]),
    onOneCore('lasting-faults', () => [proof('simulate', '--lasting-faults', '--seeds', '1..10')]),
    program('planted-bugs', () => [proof('planted-bugs')]),
    onOneCore('crash-points', () =>
      ['storage', 'flips', 'node', 'tenants'].map((layer) => proof('crash-points', '--only', layer)),
    ),
  ],
};

export const FULL_STEPS = Object.values(PARTS).flat();
