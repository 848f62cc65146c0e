import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { build, type Plugin } from 'esbuild';
import { applyPatches, PatchDoesNotApply, type PlantedBug } from './planted-bug.js';

const REQUIRE =
  "import { createRequire as requireFrom } from 'node:module'; const require = requireFrom(import.meta.url);";

/** Options for `bundleSuite`. */
export interface BundleOptions {
  /** Absolute path of the repository. */
  readonly root: string;
  /** Entry of the suite, relative to the root. */
  readonly entry: string;
  readonly outfile: string;
  /** Undefined: unchanged sources. */
  readonly bug: PlantedBug | undefined;
}

/**
 * Bundles the suite with the sources of the repository and one planted bug.
 *
 * @throws PatchDoesNotApply if a patch does not match, or its file is not part of the bundle
 */
export async function bundleSuite({ root, entry, outfile, bug }: BundleOptions): Promise<void> {
  const planted = new Set<string>();
  await build({
    absWorkingDir: root,
    entryPoints: [entry],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node26',
    conditions: ['@flotilla/source'],
    logLevel: 'silent',
    // For bundled CommonJS modules.
    banner: { js: REQUIRE },
    plugins: bug === undefined ? [] : [planting(root, bug, planted)],
  });
  for (const { file } of bug?.patches ?? []) {
    if (bug !== undefined && !planted.has(file)) throw new PatchDoesNotApply(bug.name, file, 0);
  }
}

/** An esbuild plug-in that replaces files by their patched texts. */
function planting(root: string, bug: PlantedBug, planted: Set<string>): Plugin {
  const files = new Map(bug.patches.map(({ file }) => [join(root, file), file]));
  return {
    name: `planted-bug ${bug.name}`,
    setup(setup) {
      setup.onLoad({ filter: /\.ts$/ }, async ({ path }) => {
        const file = files.get(path);
        if (file === undefined) return undefined;
        const contents = applyPatches(bug.name, file, await readFile(path, 'utf8'), bug.patches);
        planted.add(file);
        return { contents, loader: 'ts' };
      });
    },
  };
}
