import { cp } from 'node:fs/promises';
import { nodeFiles, openNodeStorage } from '../src/index.js';

// Owns a data folder until its input ends, after doing what the second argument says. Prints `owner`, or why it failed.
const [folder = '', deed] = process.argv.slice(2);
const runtime = { now: () => 0, randomBytes: (length: number) => new Uint8Array(length).fill(7) };

/** Keeps only the snapshots, like a program that needs nothing else later. */
async function openSnapshots(): Promise<unknown> {
  return (await openNodeStorage({ folder, runtime })).snapshots;
}

const kept: unknown[] = [];
try {
  kept.push(await (deed === 'collect' ? openSnapshots() : nodeFiles(folder).lock('.')));
  if (deed === 'copy') await cp(folder, `${folder}-copy`, { recursive: true });
  if (deed === 'collect') {
    for (let round = 0; round < 5; round++) {
      await new Promise((resolve) => setImmediate(resolve));
      globalThis.gc?.();
    }
  }
  process.stdout.write('owner\n');
  process.stdin.resume();
  process.stdin.once('end', () => process.exit(kept.length === 0 ? 1 : 0));
} catch (error) {
  process.stdout.write(`${error instanceof Error ? error.message : String(error)}\n`);
}
