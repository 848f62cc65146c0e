import { Coordinators, headOf, newestAccess, statusesOf } from '@flotilla/client/internal/backup';
import { isFlotillaError } from '@flotilla/errors';
import { RECORD_KEY, RECORD_VALUES } from '../format/machine-entries.js';
import type { RunOutput } from '../writer/run-output.js';
import type { PointContext, WrittenPoint } from '../writer/write-point.js';
import { copyState, type StateCopy } from './copy-state.js';
import { MachineMoment } from './machine-moment.js';
import type { GroupPosition } from './machine-requests.js';
import type { MemberCalls } from './member-calls.js';
import { RegisterKeys } from './register-keys.js';

/** Only one member has the state of a group at the moment. If it is lost, the run goes on with a new moment. */
const PASSES_MAX = 3;

/** Like `writePoint`, for a cluster of state machines over bytes. */
export async function writeMachinePoint(
  calls: MemberCalls,
  context: PointContext,
  output: RunOutput,
): Promise<WrittenPoint> {
  const { client, software, signal } = context;
  const { entries, wholeGroups } = output.open;
  entries.set(RECORD_KEY, RECORD_VALUES, (await new RegisterKeys(calls).read(signal)).values);
  const wants = (position: GroupPosition): boolean => wholeGroups.get(position.group) !== versionOf(position);
  for (let passes = 1; ; passes++) {
    using moment = await MachineMoment.find(calls, { ...context, wants });
    // Only now is it certain that the moment has no later command.
    const time = context.timeMs();
    try {
      await copyStates({ ...context, moment, output });
    } catch (error) {
      if (passes === PASSES_MAX || signal.aborted || isFlotillaError(error, 'StorageFull')) throw error;
      await output.saveProgress();
      continue;
    }
    const answers = await statusesOf(context);
    const layout = { groups: moment.positions.map(({ group }) => group), vshards: moment.vshards };
    const head = headOf({ layout, answers }, { clusterId: client.clusterId, time, software });
    const [access, revisions] = [await newestAccess(context, answers), moment.positions.map(({ index }) => index)];
    const index = await output.writeIndex('point', time, { head, hasTenants: false, access, revisions });
    return { index, access, lacks: [], announce: () => new Coordinators(context, answers).record() };
  }
}

/** One group at a time, so that the writer has the hashes of only one in memory. */
async function copyStates(copy: StateCopy): Promise<void> {
  const [{ moment }, { wholeGroups }] = [copy, copy.output.open];
  for (const position of moment.positions.filter(({ group }) => moment.has(group))) {
    wholeGroups.delete(position.group);
    await copyState(copy, position);
    wholeGroups.set(position.group, versionOf(position));
    moment.finish(position.group);
  }
}

function versionOf({ incarnation, term, index }: GroupPosition): string {
  return `${incarnation}/${term}/${index}`;
}
