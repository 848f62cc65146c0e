// Divides what only the full tests run into shares of about equal length. Each run of CI adds one share.
import { listTests } from '../checks/src/list-tests.mjs';
import { filesBelow, read } from '../checks/src/workspace.mjs';
import { PARTS } from './steps.mjs';

export const SHARE_COUNT = 48;

/** CI must give the same result every time, so its share draws no seed. */
const SEED = 1;

const PROJECTS = ['fast', 'slow', 'checks', 'e2e'];
const FULL_PROJECTS = ['checks-full', 'e2e-deno'];

/** A test file with one of these words has a long form. `ENGINES` lists the browsers. */
const LONG_FORM = /\b(FLOTILLA_FULL|ENGINES)\b/;

/** The crash points of tenants together would take too long for one share. */
const TENANT_SCENARIOS = ['change', 'large-change', 'checkpoint', 'snapshot', 'snapshot-source'];

/** These programs have no timeout in real time, so they can use the time in which the tests wait. */
const BACKGROUND_PROOF = /\b(simulate|crash-points)\/dist\//;

/** Minutes on two cores, by a part of a job's name. They only balance the shares. Any other job counts as 1. */
const MINUTES = [
  ['bugs/tenants', 5],
  ['rooms/faults', 5],
  ['abandoned-leases', 4],
  ['e2e/upgrade', 4],
  ['test:deno', 3],
  ['three-runtimes', 3],
  ['fresh-clone', 3],
  ['e2e/certificates.', 3],
  ['soak.full', 2],
  ['chromium', 2],
  ['nemesis/e2e', 2],
  ['e2e-deno', 0.5],
];

/** Each job has a `name`, and either a `command`, or the `project` and `path` of a test file. */
export function nightlyJobs() {
  const nameOf = ({ project, path }) => `${project} ${path}`;
  const usual = new Set(listTests(PROJECTS, { isFull: false }).map(nameOf));
  const files = listTests([...PROJECTS, ...FULL_PROJECTS], { isFull: true })
    .filter((file) => !usual.has(nameOf(file)) || LONG_FORM.test(read(file.path)))
    .map((file) => ({ name: nameOf(file), ...file }));
  const otherRuntimes = PARTS.code.filter(({ name }) => name === 'deno' || name === 'chromium');
  const commands = [...otherRuntimes, ...PARTS.proofs].flatMap((step) => step.commands(SEED));
  return [...files, ...commands.flatMap(jobsOf)];
}

function jobsOf(command) {
  const name = command.join(' ');
  if (name.includes('planted-bugs')) return bugsByArea(command);
  if (!name.endsWith('--only tenants')) return [{ name, command }];
  return TENANT_SCENARIOS.flatMap((scenario) => jobsOf([...command, '--scenario', scenario]));
}

/** All planted bugs together would take too long for one share. */
function bugsByArea(command) {
  return filesBelow('tools/proof/planted-bugs/bugs').map((path) => {
    const names = Array.from(read(path).matchAll(/^=== (\S+)$/gm), ([, name]) => name);
    return { name: path, command: [...command, '--only', names.join(',')] };
  });
}

/**
 * Returns { proof, jobs, minutes } for each share. The proofs for the background take turns. Each other job, the
 * longest first, goes to the shortest share.
 */
export function sharesOf(allJobs) {
  const { proofs, jobs } = Object.groupBy(allJobs, ({ name }) => (BACKGROUND_PROOF.test(name) ? 'proofs' : 'jobs'));
  const minutesOf = ({ name }) => MINUTES.find(([part]) => name.includes(part))?.[1] ?? 1;
  const shares = Array.from({ length: SHARE_COUNT }, (_, at) => ({
    proof: proofs[at % proofs.length],
    jobs: [],
    minutes: 0,
  }));
  for (const job of jobs.toSorted((a, b) => minutesOf(b) - minutesOf(a) || (a.name < b.name ? -1 : 1))) {
    const shortest = shares.reduce((best, share) => (share.minutes < best.minutes ? share : best));
    shortest.jobs.push(job);
    shortest.minutes += minutesOf(job);
  }
  return shares;
}

/** The test files of one project run in one command. */
export function commandsOf(jobs) {
  const files = Map.groupBy(
    jobs.filter(({ command }) => command === undefined),
    ({ project }) => project,
  );
  return [
    ...[...files].map(([project, own]) => ['vitest', 'run', '--project', project, ...own.map(({ path }) => path)]),
    ...jobs.flatMap(({ command }) => (command === undefined ? [] : [command])),
  ];
}
