import { MemoryFiles } from '@flotilla/storage/memory';
import { openEngines, runScript, scriptOf } from '../storage/storage-script.js';
import { freshTruth } from '../storage/storage-truth.js';
import type { FileHistory } from './damage.js';
import { fileHistory } from './file-history.js';
import type { DamagedReplica } from './flips.js';

/** Number of moments per round of the script at which no operation is in progress. */
export const QUIET_MOMENTS = 5;

/**
 * The folder that the script of the storage layer writes: small files of every kind, including a partial snapshot.
 * `moment` selects one of the quiet moments, counted from 1; the default is the last one.
 */
export async function scriptReplica(rounds: number, moment: number = QUIET_MOMENTS * rounds): Promise<DamagedReplica> {
  const truth = freshTruth();
  const files = new MemoryFiles();
  const { note, history } = fileHistory();
  let left = moment;
  let taken: Pick<DamagedReplica, 'files' | 'history' | 'partials'> | undefined;
  await runScript(await scriptOf(rounds), files, truth, () => {
    if (--left === 0)
      taken = { files: files.fork('all'), history: copyOf(history), partials: [...truth.partials.values()] };
    note(files);
  });
  if (taken === undefined) throw new RangeError(`the script has no quiet moment ${moment}`);
  return { name: `script-${rounds}-${moment}`, ...taken, open: openEngines, marksAreStored: false };
}

function copyOf(history: FileHistory): FileHistory {
  return new Map([...history].map(([path, versions]) => [path, [...versions]]));
}
