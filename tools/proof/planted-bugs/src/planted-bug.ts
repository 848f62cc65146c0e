import type { CrashLayer } from './try-crash-points.js';

/** One change to one source file. */
export interface Patch {
  /** Relative to the root of the repository. */
  readonly file: string;
  /** Must occur in the file exactly once. */
  readonly find: string;
  readonly replace: string;
}

/** A bug from another system or from the literature, as a patch to our sources. */
export interface PlantedBug {
  /** Kebab-case, unique. */
  readonly name: string;
  /** Part of the system: the name of its file in `bugs/`. */
  readonly area: string;
  /** Where it occurred, or the rule that it breaks. */
  readonly seen: string;
  /** What goes wrong, and can therefore be observed. */
  readonly effect: string;
  /** The invariants that should find it; any other may do so too. */
  readonly expected: readonly string[];
  /** Kinds of fault that trigger it. Random runs with only these precede those with all kinds. */
  readonly faults?: readonly string[] | undefined;
  /** A scenario that shows it, for bugs that random runs rarely find. */
  readonly scenario?: string | undefined;
  /** The crash points that show it, for bugs of a single disk. */
  readonly crashPoints?: CrashLayer | undefined;
  readonly patches: readonly Patch[];
}

/** A patch no longer matches its file. */
export class PatchDoesNotApply extends Error {
  override readonly name = 'PatchDoesNotApply';

  constructor(bug: string, file: string, matches: number) {
    super(
      `planted bug '${bug}': the text of its patch must occur once in ${file}, but occurs ${matches} times. Update the patch in tools/proof/planted-bugs/bugs`,
    );
  }
}

/**
 * Applies all patches for a file, in order.
 *
 * @throws PatchDoesNotApply if the text of a patch does not occur exactly once
 */
export function applyPatches(bug: string, file: string, text: string, patches: readonly Patch[]): string {
  let patched = text;
  for (const patch of patches) {
    if (patch.file !== file) continue;
    const matches = patched.split(patch.find).length - 1;
    if (matches !== 1) throw new PatchDoesNotApply(bug, file, matches);
    patched = patched.replace(patch.find, () => patch.replace);
  }
  return patched;
}
