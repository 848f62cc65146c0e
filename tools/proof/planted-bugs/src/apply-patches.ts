import type { Patch } from './planted-bug.js';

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
