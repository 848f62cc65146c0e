import { callerOf, callToolAt, type FlotillaClient } from '@flotilla/client/internal';
import { reasonOf, toFlotillaError } from '@flotilla/errors/internal';
import type { PointAnswer } from '@flotilla/protocol/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import type { BackupsReport } from './backup-settings.js';

/** The lock of a killed writer expires well within this time (ms). */
const WRITER_WAIT_MS = 30_000;
/** After a failure, other members are tried only if the request is younger than this (ms). */
const OTHERS_WITHIN_MS = 5_000;
const RETRY_MS = 100;
/** The longest timeout that a caller of the command can give (ms). */
const POINT_MS_MAX = 3_600_000;

export const WITHOUT_BACKUPS: PointAnswer = {
  failure: 'no-backups',
  reason:
    'the cluster has no automatic backups. Give the servers the setting backupTo, or a program the option backups',
};

/** Has the member that writes the backups take a point. If its run fails, the next writer is asked. */
export async function backupNow(
  { admin }: FlotillaClient,
  runtime: Runtime,
  signal: AbortSignal,
): Promise<PointAnswer> {
  const startedAt = runtime.now();
  const failures = new Map<number, PointAnswer>();
  for (let [round, writerDueAt] = [0, startedAt + WRITER_WAIT_MS]; ; round++) {
    const answers = (await admin.statuses({ signal })).filter((answer) => answer.reachable);
    const members = answers.flatMap(({ endpoint, report }) => {
      const backups = report['backups'] as BackupsReport | undefined;
      return backups === undefined ? [] : [{ endpoint, id: report.id, isWriter: backups.isWriter }];
    });
    if (answers.length > 0 && members.length === 0) return WITHOUT_BACKUPS;
    const untried = members.filter(({ id }) => !failures.has(id));
    const asked = members.find(({ isWriter }) => isWriter) ?? untried[round % untried.length];
    const [failure] = failures.values();
    const askedAt = runtime.now();
    const isHopeless = asked === undefined || failures.has(asked.id) || askedAt > startedAt + OTHERS_WITHIN_MS;
    if (failure !== undefined && isHopeless) return failure;
    let why = 'no member answers';
    try {
      if (asked !== undefined) {
        const options = { signal, timeoutMs: POINT_MS_MAX };
        const answer = await callToolAt(callerOf(admin), asked.endpoint, 'backupWrite', {}, options);
        if ('point' in answer) return answer;
        failures.set(asked.id, answer);
        continue;
      }
    } catch (error) {
      signal.throwIfAborted();
      // A writer that is lost in a long run needs time for its successor.
      if (asked?.isWriter === true && runtime.now() > writerDueAt) writerDueAt = runtime.now() + WRITER_WAIT_MS;
      why = reasonOf(toFlotillaError(error));
    }
    if (runtime.now() > writerDueAt) return { failure: 'cluster', reason: `no member writes the backups: ${why}` };
    await delay(runtime, RETRY_MS, signal);
  }
}
