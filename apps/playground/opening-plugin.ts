import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { build, type Plugin } from 'vite';

const ROOT = fileURLToPath(new URL('.', import.meta.url));

/**
 * Plays the scenarios while the page is built, and puts what came of it into `src/player/opening.ts`: the first picture
 * then does not wait for the simulator.
 */
export function openingPlugin(conditions: readonly string[]): Plugin {
  return {
    name: 'flotilla-opening',
    async load(id) {
      if (!id.endsWith('/src/player/opening.ts')) return undefined;
      const folder = await mkdtemp(join(tmpdir(), 'flotilla-opening-'));
      try {
        await build({
          root: ROOT,
          configFile: false,
          logLevel: 'error',
          ssr: { noExternal: true, resolve: { conditions: [...conditions] } },
          build: { ssr: 'src/simulated/record-opening.ts', outDir: folder, target: 'es2024', minify: false },
        });
        const { recordOpening } = (await import(pathToFileURL(join(folder, 'record-opening.js')).href)) as {
          recordOpening(): Promise<unknown>;
        };
        return `export const OPENING = ${JSON.stringify(await recordOpening())}`;
      } finally {
        await rm(folder, { recursive: true, force: true });
      }
    },
  };
}
