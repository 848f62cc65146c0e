import { appendFileSync } from 'node:fs';
import { join } from 'node:path';

/** Writes the story of the run to a file, with the time since the start, and passes each line to `print`. */
export function story(folder: string, print: (line: string) => void): (text: string) => void {
  const begun = performance.now();
  return (text) => {
    const line = `${((performance.now() - begun) / 1_000).toFixed(1).padStart(8)} s  ${text}`;
    appendFileSync(join(folder, 'story.log'), `${line}\n`);
    print(line);
  };
}
