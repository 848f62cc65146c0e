// An operator chooses a copy with an empty file beside it. That needs neither new code, nor a member that serves.
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';

/** Its name has the version at which the replicas differ, so it decides no later difference. */
export function choiceFile(folder: string, version: number): string {
  return join(folder, `keep-copy-${version}`);
}

/** The versions at which the copy in this folder was chosen. An editor may have added an extension. */
export async function choicesIn(folder: string): Promise<number[]> {
  return (await readdir(folder))
    .flatMap((name) => /^keep-copy-(\d{1,15})(?:\.\w+)?$/.exec(name)?.[1] ?? [])
    .map(Number);
}
