// The steps `nightly-share` and `nightly-proof`, one of which is the argument. The number of commits chooses the share,
// so a commit always gets the same one.
import { commitCount } from '../checks/src/git.mjs';
import { findChromium } from '../proof/fleet/src/chromium.ts';
import { commandsOf, nightlyJobs, SHARE_COUNT, sharesOf } from './nightly-shares.mjs';
import { inBackground, runCommands } from './run-commands.mjs';

const LINES_OF_A_FAILURE = 12;

const number = Number(process.env.FLOTILLA_SHARE ?? (commitCount() % SHARE_COUNT) + 1);
const share = sharesOf(nightlyJobs())[number - 1];
if (share === undefined) {
  console.error(`FLOTILLA_SHARE must be an integer from 1 to ${SHARE_COUNT}, got ${process.env.FLOTILLA_SHARE}`);
  process.exit(2);
}

const [step] = process.argv.slice(2);
const isProof = step === 'nightly-proof';
const jobs = isProof ? [share.proof] : share.jobs;
const repeat = `FLOTILLA_SHARE=${number} .ci/run ${step}`;
console.log([`Share ${number} of ${SHARE_COUNT} (${repeat}):`, ...jobs.map(({ name }) => name)].join('\n  '));
// The step `chromium` reports a missing browser.
const commands = commandsOf(jobs).filter((command) => !command.includes('chromium') || findChromium() !== undefined);
const failures = [];
for (const command of commands) {
  const output = [];
  const write = (data) => {
    output.push(data);
    process.stdout.write(data);
  };
  if (await runCommands([isProof ? inBackground(command) : command], write, { FLOTILLA_FULL: '1' })) continue;
  const end = output.join('').trimEnd().split('\n').slice(-LINES_OF_A_FAILURE);
  failures.push([`FAILED: FLOTILLA_FULL=1 ${command.join(' ')}`, ...end].join('\n  '));
}
// The log is often cut to its end, and later commands would push the cause out of it.
for (const failure of failures) console.log(failure);
if (failures.length > 0) process.exitCode = 1;
