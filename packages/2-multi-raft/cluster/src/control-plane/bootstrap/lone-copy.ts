import type { ClusterTopology } from '@flotilla/routing';
import { delay, type Runtime } from '@flotilla/runtime';
import { storageCorrupt } from '../../host/errors.js';
import type { Seeds } from './seeds.js';

/** Options for `checkLoneCopy`. */
export interface LoneCopyOptions {
  readonly runtime: Runtime;
  readonly seeds: Seeds;
  readonly clusterId: string | undefined;
  /** As the folder knows it. */
  readonly topology: ClusterTopology;
  /** Called whenever the list of silent seeds changes. */
  readonly waiting: (silent: string) => void;
  readonly signal: AbortSignal;
}

/** Pause between two surveys of the seeds (ms). */
const SURVEY_INTERVAL_MS = 500;

/**
 * A copied folder whose node is the only voter would elect itself, although the cluster may have grown since the copy
 * was made. Resolves once all other seeds have answered, and none of them shows a member that the folder lacks.
 *
 * @throws StorageCorrupt if one does; Aborted
 */
export async function checkLoneCopy(options: LoneCopyOptions): Promise<void> {
  const { runtime, seeds, clusterId, topology, waiting, signal } = options;
  let reported = '';
  for (;;) {
    const answers = await seeds.hellos();
    signal.throwIfAborted();
    const hellos = answers.flatMap(({ hello }) => (hello !== undefined && hello.clusterId === clusterId ? hello : []));
    const members = hellos.flatMap(({ nodeId, starts }) => [nodeId, ...(starts?.keys() ?? [])]);
    const unknown = members.find((id) => id !== 0 && !topology.nodes.has(id));
    if (unknown !== undefined) {
      const reason = `node ${unknown} has joined the cluster since this copy of the data folder was made`;
      const advice = 'Start this server with its true folder, or with an empty one';
      throw storageCorrupt({ path: 'catalog', offset: 0, reason }, `${reason}. ${advice}`);
    }
    const silent = answers.flatMap(({ label, hello }) => (hello === undefined ? label : [])).join(', ');
    if (silent === '') return;
    if (silent !== reported) waiting(silent);
    reported = silent;
    await delay(runtime, SURVEY_INTERVAL_MS, signal);
  }
}
