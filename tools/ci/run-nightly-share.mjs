// The step `nightly-share`. The number of commits chooses the share, so a commit always gets the same one.
import { spawnSync } from 'node:child_process';
import { commitCount } from '../checks/src/git.mjs';
import { root } from '../checks/src/workspace.mjs';
import { findChromium } from '../proof/fleet/src/chromium.ts';
import { commandsOf, nightlyJobs, SHARE_COUNT, sharesOf } from './nightly-shares.mjs';

const number = Number(process.env.FLOTILLA_SHARE ?? (commitCount() % SHARE_COUNT) + 1);
const share = sharesOf(nightlyJobs())[number - 1];
if (share === undefined) {
  console.error(`FLOTILLA_SHARE must be an integer from 1 to ${SHARE_COUNT}, got ${process.env.FLOTILLA_SHARE}`);
  process.exit(2);
}

const repeat = `FLOTILLA_SHARE=${number} .ci/run nightly-share`;
console.log([`Share ${number} of ${SHARE_COUNT} (${repeat}):`, ...share.jobs.map(({ name }) => name)].join('\n  '));
const options = { cwd: root, stdio: 'inherit', env: { ...process.env, FLOTILLA_FULL: '1' } };
const failed = commandsOf(share.jobs)
  // The step `chromium` reports a missing browser.
  .filter((command) => !command.includes('chromium') || findChromium() !== undefined)
  .filter(([program, ...args]) => spawnSync(program, args, options).status !== 0);
for (const command of failed) console.log(`FAILED: FLOTILLA_FULL=1 ${command.join(' ')}`);
if (failed.length > 0) process.exitCode = 1;
