import { glob, readFile, writeFile } from 'node:fs/promises';

/**
 * An esbuild plugin that defines `Symbol.dispose` and `Symbol.asyncDispose` where they are missing, as in WebKit. A
 * method would otherwise be named "undefined", and a transpiled `await using` would throw and release nothing.
 * Transpilers fall back to the same registered symbols.
 *
 * Each module that uses a symbol defines it itself. The packages say `sideEffects: false`, so a user's bundler would
 * drop a shared module that does nothing else.
 */
export const disposeSymbols = {
  name: 'dispose-symbols',
  setup({ onLoad }) {
    onLoad({ filter: /\.ts$/ }, async ({ path }) => {
      const source = await readFile(path, 'utf8');
      const used = ['Symbol.dispose', 'Symbol.asyncDispose'].filter((symbol) => source.includes(`[${symbol}]`));
      if (used.length === 0) return undefined;
      // No line is added, so that source maps keep the line numbers of the file.
      const definitions = used.map((symbol) => `${symbol} ??= Symbol.for('${symbol}'); `);
      return { contents: definitions.join('') + source, loader: 'ts' };
    });
  },
};

/** A bundler keeps or drops a file as a whole, so a file that joins many modules needs each definition only once. */
export async function dropRepeatedDefinitions(folder) {
  for await (const path of glob(`${folder}/**/*.js`)) {
    const seen = new Set();
    const once = (line) => (seen.has(line) ? '' : (seen.add(line), line));
    await writeFile(path, (await readFile(path, 'utf8')).replaceAll(/^Symbol\.(?:asyncD|d)ispose \?\?= .*\n/gm, once));
  }
}
