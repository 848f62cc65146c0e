import { open } from 'node:fs/promises';
import type { Member } from '../processes/member.js';

/**
 * Lines in which a process explains why it exits: its disk is full, it was not admitted, or it is no longer a member.
 * Any other line that is not an event is unexpected: a stack trace, a warning of Node or a crash.
 */
const PLAIN = /^flotilla: (StorageFull\b|StorageFailed\b|JoinExhausted\b|UnknownIncarnation: node \d+ was taken out)/;
/** Events that report an internal failure, whatever their level. */
const FAILURES: ReadonlySet<string> = new Set(['catalog.save_failed', 'epoch.persist_failed', 'group.stopped']);
/** A failure caused by a full disk. */
const FULL = /StorageFull|ENOSPC|no space left|EFBIG|file too large/i;

/** Maximum number of lines to report per server. */
const SHOWN = 10;

/** Reads the new lines of the server logs and finds those that should not be there. */
export class ServerLogs {
  readonly #read = new Map<string, number>();

  /** Lines since the last call that no fault explains. */
  async problems(servers: readonly Member[]): Promise<string[]> {
    const found: string[] = [];
    for (const { name, log } of servers) {
      const bad = (await this.#next(log)).map(problemOf).filter((problem) => problem !== undefined);
      // The first lines are usually enough to see what happened; the log contains the others.
      found.push(...bad.slice(0, SHOWN).map((problem) => `${name} logged ${problem}`));
      if (bad.length > SHOWN) found.push(`${name} logged ${bad.length - SHOWN} more problems: ${log}`);
    }
    return found;
  }

  async #next(path: string): Promise<string[]> {
    let file;
    try {
      file = await open(path, 'r');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
      throw error;
    }
    await using _ = file;
    const from = this.#read.get(path) ?? 0;
    const { size } = await file.stat();
    const bytes = Buffer.alloc(size - from);
    await file.read(bytes, 0, bytes.length, from);
    const end = bytes.lastIndexOf(10) + 1;
    this.#read.set(path, from + end);
    const lines = bytes.toString('utf8', 0, end).split('\n');
    return lines.filter((line) => line !== '');
  }
}

/** Why a line is a problem; `undefined` if it is not. */
export function problemOf(line: string): string | undefined {
  let event: Record<string, unknown>;
  try {
    event = JSON.parse(line) as Record<string, unknown>;
  } catch {
    // A process killed while writing leaves an incomplete line, which the first line of the next process continues.
    if (line.startsWith('{')) return undefined;
    return PLAIN.test(line) ? undefined : line;
  }
  const isFailure = event['level'] === 'error' || FAILURES.has(String(event['event']));
  return isFailure && !FULL.test(line) ? line : undefined;
}
