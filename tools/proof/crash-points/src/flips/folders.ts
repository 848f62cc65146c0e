// The data folders that are damaged, with the earlier versions of their files.
import { equals } from '@flotilla/bytes';
import { openStorage } from '@flotilla/storage';
import { MemoryFiles } from '@flotilla/storage/memory';
import { SEGMENT_BYTES } from '../node/crash-cluster.js';
import { watchSteps } from '../node/crash-point.js';
import { type Scenario, withCluster } from '../node/scenarios.js';
import { openEngines, runScript, scriptOf } from '../storage/storage-script.js';
import { emptyExpectedState } from '../storage/expected-state.js';
import type { DamagedReplica } from './flips.js';

/** Number of moments per round of the script at which no operation is in progress. */
export const QUIET_MOMENTS = 5;

/**
 * The folder that the script of the storage layer writes: small files of every kind, including a partial snapshot.
 * `moment` selects one of the quiet moments, counted from 1; the default is the last one.
 */
export async function scriptReplica(rounds: number, moment: number = QUIET_MOMENTS * rounds): Promise<DamagedReplica> {
  const expected = emptyExpectedState();
  const files = new MemoryFiles();
  const { note, history } = fileHistory();
  let left = moment;
  let taken: Pick<DamagedReplica, 'files' | 'history' | 'partials'> | undefined;
  await runScript(await scriptOf(rounds), files, expected, () => {
    if (--left === 0)
      taken = {
        files: files.fork('all'),
        history: structuredClone(history),
        partials: [...expected.partials.values()],
      };
    note(files);
  });
  if (taken === undefined) throw new RangeError(`the script has no quiet moment ${moment}`);
  return { name: `script-${rounds}-${moment}`, ...taken, open: openEngines, marksAreStored: false };
}

/** The folder of one computer after a scenario without crashes. */
export function nodeReplica(scenario: Scenario, computer: string, seed: number): Promise<DamagedReplica> {
  return withCluster(scenario, seed, async (run) => {
    const { note, history } = fileHistory();
    const { disk } = run.cluster.node(computer);
    watchSteps(run, (step) => {
      if (step.computer === computer && step.number % 25 === 0) note(disk.files);
    });
    await scenario.body(run);
    const runtime = { now: () => 0, randomBytes: (length: number) => new Uint8Array(length) };
    return {
      name: `${scenario.name}-${computer}`,
      files: disk.files.fork('all'),
      open: (files) => openStorage({ files, segmentBytes: SEGMENT_BYTES, runtime }),
      partials: [],
      history,
      marksAreStored: true,
    };
  });
}

/** Records the contents of all files whenever `note` is called. */
function fileHistory(): { note: (files: MemoryFiles) => void; history: Map<string, Uint8Array[]> } {
  const history = new Map<string, Uint8Array[]>();
  const note = (files: MemoryFiles): void => {
    for (const path of files.paths()) {
      const bytes = files.peek(path) ?? new Uint8Array(0);
      const versions = history.get(path) ?? [];
      const last = versions.at(-1);
      if (last === undefined || !equals(last, bytes)) {
        versions.push(bytes);
      }
      history.set(path, versions);
    }
  };
  return { note, history };
}
