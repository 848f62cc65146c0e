import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished, vi } from 'vitest';

const DAY_MS = 86_400_000;

/** The cluster level of each release whose data is here. */
export const LEVELS = readdirSync(import.meta.dirname)
  .flatMap((name) => /^0\.(\d+)\.0\.tar\.gz$/.exec(name)?.[1] ?? [])
  .map(Number)
  .toSorted((one, other) => one - other);

/** Unpacks a release's data for the running test, and sets the date to the day after the named set was written. */
export function unpack<Expected>(level: number, name: string): { folder: string; expected: Expected } {
  const folder = mkdtempSync(join(tmpdir(), 'stored-data-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  // A set that was written later than the release's others has an archive of its own.
  const own = join(import.meta.dirname, `0.${level}.0-${name}.tar.gz`);
  const archive = existsSync(own) ? own : join(import.meta.dirname, `0.${level}.0.tar.gz`);
  execFileSync('tar', ['-xzf', archive, '-C', folder]);
  const expected = JSON.parse(readFileSync(join(folder, `${name}.json`), 'utf8'));
  const realNow = Date.now;
  const shiftMs = expected.writtenAtMs + DAY_MS - realNow();
  vi.spyOn(Date, 'now').mockImplementation(() => realNow() + shiftMs);
  return { folder, expected };
}
