import type { Reporter, TestCase, TestModule, TestRunEndReason, Vitest } from 'vitest/node';
import { isAllowedSkip } from './allowed-skips.ts';

const SLOWEST_FILES = 5;

const OTHER_TIERS = `Other tiers (CONTRIBUTING.md):
  npm run check        adds types, linter, and the slow and end-to-end tests for the files that you have changed
  .ci/run              adds all slow and end-to-end tests, the simulator, Deno, browsers and an installation
  npm run test:full    adds all nightly tests, all planted bugs and crash points, and new seeds`;

/**
 * Ends a run with the skipped tests, the result of each project and one line of totals. With FLOTILLA_CI=1 it also
 * fails the run if a test was skipped that allowed-skips.ts does not list, or if a project ran no test.
 */
export class SummaryReporter implements Reporter {
  readonly #seed: number;
  readonly #isCi = process.env['FLOTILLA_CI'] === '1';
  #vitest: Vitest | undefined;

  constructor(seed: number) {
    this.#seed = seed;
  }

  onInit(vitest: Vitest): void {
    this.#vitest = vitest;
  }

  onTestRunEnd(files: readonly TestModule[], errors: readonly unknown[], reason: TestRunEndReason): void {
    const vitest = this.#vitest;
    if (vitest === undefined || vitest.config.watch || reason === 'interrupted') return;
    const projects = Map.groupBy(files, (file) => file.project.name);
    const absent = this.#isCi ? absentChecks(files, vitest) : [];
    if (absent.length > 0) process.exitCode = 1;
    const total = count(files);
    total.failed += errors.length + absent.length;

    const lines = [
      ...(files.length > SLOWEST_FILES ? ['Slowest files:', ...slowest(files), ''] : []),
      ...(projects.has('smoke') && projects.has('fast') && !this.#isCi ? [OTHER_TIERS, ''] : []),
      ...(vitest.config.testNamePattern === undefined ? skippedTests(files).map(notTried) : []),
      ...[...projects].map(
        ([name, own]) => `${name} (${own.length} ${own.length === 1 ? 'file' : 'files'}): ${show(count(own))}`,
      ),
      ...absent,
      ...(total.failed > 0 ? [`This run used FLOTILLA_SEED=${this.#seed}.`] : []),
      show(total),
    ];
    vitest.logger.log(lines.join('\n'));
  }
}

interface Counts {
  passed: number;
  failed: number;
  skipped: number;
}

function count(files: readonly TestModule[]): Counts {
  const counts = { passed: 0, failed: 0, skipped: 0 };
  for (const file of files) {
    const [passed, failed, skipped] = [testsOf(file, 'passed'), testsOf(file, 'failed'), testsOf(file, 'skipped')];
    counts.passed += passed.length;
    counts.skipped += skipped.length;
    // A file also fails if it cannot be loaded, or if a hook throws.
    counts.failed += Math.max(failed.length, file.ok() ? 0 : 1);
  }
  return counts;
}

function testsOf(file: TestModule, state: keyof Counts): TestCase[] {
  return [...file.children.allTests(state)];
}

function show({ passed, failed, skipped }: Counts): string {
  return `${passed} passed, ${failed} failed, ${skipped} skipped`;
}

function slowest(files: readonly TestModule[]): string[] {
  return files
    .map((file) => ({ path: file.relativeModuleId, ms: file.diagnostic().duration }))
    .toSorted((one, other) => other.ms - one.ms)
    .slice(0, SLOWEST_FILES)
    .map(({ path, ms }) => `${(ms / 1_000).toFixed(1).padStart(7)} s  ${path}`);
}

/** Without the tests behind a failed hook, which also count as skipped: their file has failed already. */
function skippedTests(files: readonly TestModule[]): TestCase[] {
  return files.filter((file) => file.ok()).flatMap((file) => testsOf(file, 'skipped'));
}

/** .ci/run collects these lines from all its steps. */
function notTried(test: TestCase): string {
  const result = test.result();
  const reason = result.state === 'skipped' && result.note !== undefined ? ` (${result.note})` : '';
  return `Not tried: ${test.module.relativeModuleId} > ${test.fullName}${reason}`;
}

/** One line for each check that should have run and did not. */
function absentChecks(files: readonly TestModule[], vitest: Vitest): string[] {
  const emptyProjects = vitest.projects.filter(({ name }) => !files.some((file) => file.project.name === name));
  return [
    ...emptyProjects.map(({ name }) => `The project ${name} ran no test.`),
    ...skippedTests(files)
      .filter((test) => !isAllowedSkip(test.module.relativeModuleId, test.fullName))
      .map(
        (test) =>
          `Skipped, but not in tools/vitest/allowed-skips.ts: ${test.module.relativeModuleId} > ${test.fullName}`,
      ),
  ];
}
