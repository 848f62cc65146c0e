import type { FlotillaClient, RolloutState } from '@flotilla/client';
import { shown } from '@flotilla/errors/internal';
import { blockedGroupProblems, groupList, reportsOf } from '@flotilla/node/internal/health';
import type { Command } from 'commander';
import { clusterCommand, commandGroup, type ConnectionOptions } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { wholeNumber } from '../cli/flag-values.js';
import { withChildren } from '../moves/children-of-groups.js';
import { printResult, warn } from '../output/print.js';

const RELEASE_HELP = 'its id or its name, as flotilla status shows them';

/** `flotilla release`: which instances and tenants meet a release of the program. */
export function releaseCommand(): Command {
  return commandGroup('release', 'try a release of your program on a few groups, and promote or withdraw it', [
    holdCommand(),
    promoteCommand(),
    withdrawCommand(),
    reinstateCommand(),
  ]);
}

function holdCommand(): Command {
  return clusterCommand('hold', 'before a deploy: let the next release run only in a few groups')
    .requiredOption('--groups <count>', 'how many groups the canary has', wholeNumber(1))
    .action((options: ConnectionOptions & { readonly groups: number }) =>
      withClient(options, async (client) => {
        const state = await withWholeCanary(client, await client.releases.hold({ groups: options.groups }));
        printResult(options, state, [
          `the next release is held: it runs only in ${groupList(state.groups)}, and its members stay unready`,
          `"flotilla tenant list --group ${state.groups.join(' ')}" lists the tenants there`,
          'next: deploy to one member, and compare the failures in "flotilla status"',
          'then run "flotilla release promote" or "flotilla release withdraw RELEASE"',
        ]);
      }),
    );
}

function promoteCommand(): Command {
  return clusterCommand('promote', 'end the hold, so that the held release gets all groups').action(
    (options: ConnectionOptions) =>
      withClient(options, async ({ releases }) =>
        printResult(options, await releases.promote(), [
          'no release is held now: the newest release that is not withdrawn gets all groups',
          'next: deploy that release to the members that lack it',
        ]),
      ),
  );
}

function withdrawCommand(): Command {
  return clusterCommand('withdraw', 'stop the calls, timers, effects and migrations of a release')
    .argument('<release>', RELEASE_HELP)
    .action((release: string, options: ConnectionOptions) =>
      withClient(options, async (client) => {
        const state = await withWholeCanary(client, await client.releases.withdraw(release));
        const blockedGroups = await warnOfBlockedGroups(client);
        printResult(options, { ...state, blockedGroups }, [
          `the release ${shown(release)} is withdrawn: its members keep voting, but run no calls, also after a restart`,
          'the instances and tenants keep the changes that its calls and migrations have made',
          ...holdLines(state),
          'next: deploy another release to these members. "flotilla release reinstate" undoes the withdrawal',
        ]);
      }),
    );
}

function reinstateCommand(): Command {
  return clusterCommand('reinstate', 'undo the withdrawal of a release')
    .argument('<release>', RELEASE_HELP)
    .action((release: string, options: ConnectionOptions) =>
      withClient(options, async (client) => {
        const state = await withWholeCanary(client, await client.releases.reinstate(release));
        printResult(options, state, [
          `the release ${shown(release)} is not withdrawn now, so its members may run calls`,
          ...holdLines(state),
          'next: check its members in "flotilla status"',
        ]);
      }),
    );
}

/** The groups that were split from the canary belong to it too. */
async function withWholeCanary({ admin }: FlotillaClient, state: RolloutState): Promise<RolloutState> {
  if (state.groups.length === 0) return state;
  return { ...state, groups: withChildren(state.groups, reportsOf(await admin.statuses())) };
}

async function warnOfBlockedGroups({ admin }: FlotillaClient): Promise<readonly number[]> {
  const [blocked] = blockedGroupProblems(reportsOf(await admin.statuses()));
  if (blocked !== undefined) warn(blocked.message);
  return blocked?.groups ?? [];
}

function holdLines({ groups }: RolloutState): string[] {
  if (groups.length === 0) return [];
  return [`the hold goes on: a new release runs only ${groupList(groups)}, until "flotilla release promote"`];
}
