import { isFlotillaError } from '@flotilla/errors';
import { METADATA_GROUP } from '@flotilla/routing';
import { delay } from '@flotilla/runtime';
import type { Subject, Workload, WorkloadContext } from './subject.js';

/** Each further group slows the run down. */
const GROUPS_MAX = 10;
/** The longest pause between two splits (virtual ms). */
const PAUSE_MS_MAX = 8_000;

/**
 * Adds an operator who keeps splitting the groups of some vShards, and so also their children. The other faults then
 * meet each step of a split.
 */
export function withFrequentSplits(subject: Subject, vshards: readonly number[]): Subject {
  const workload = (context: WorkloadContext): Workload => {
    const clients = subject.workload(context);
    const [start, stop] = [clients.start.bind(clients), clients.stop.bind(clients)];
    let isStopped = false;
    clients.start = async () => {
      await start();
      context.cluster.background(
        'splits',
        keepSplitting(context, vshards, () => isStopped),
      );
    };
    clients.stop = async () => {
      isStopped = true;
      await stop();
    };
    return clients;
  };
  return { ...subject, workload };
}

async function keepSplitting(
  { cluster, prng: given }: WorkloadContext,
  vshards: readonly number[],
  isStopped: () => boolean,
): Promise<void> {
  const prng = given.fork('splits');
  while (cluster.groups.length < GROUPS_MAX) {
    await delay(cluster.director, prng.integer(0, PAUSE_MS_MAX));
    if (isStopped()) return;
    const group = cluster.readyNode()?.routing().vshards[prng.pick(vshards)] ?? METADATA_GROUP;
    try {
      await cluster.admin.split(group);
      cluster.injected('split');
    } catch (error) {
      if (!isFlotillaError(error) || error.code === 'Internal') throw error;
      cluster.story.note(`split of group ${group}: ${error.code}: ${error.message}`);
    }
  }
}
