// Empty files beside the database, whose names say what must outlast a restart. Each ends with a number.
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { syncFolder } from '../files/durable-files.js';

/**
 * The first four have the version at which replicas differ, so they say nothing about a later difference.
 *
 * - `keep-copy`: an operator has chosen this copy. That needs neither new code, nor a member that serves.
 * - `disputed`: another copy differs from this one, and it is not known yet which one counts.
 * - `upheld`: this copy counts. The members that have made it so may be away later.
 * - `outvoted`: another copy counts.
 * - `former-sqlite`: the SQLITE_VERSION_NUMBER with which an earlier release last wrote this file; 0 if none did.
 */
export type NoteKind = 'keep-copy' | 'disputed' | 'upheld' | 'outvoted' | 'former-sqlite';

const UPHELD_MAX = 8;

/** The notes in one folder. */
export class Notes {
  folder: string;

  constructor(folder: string) {
    this.folder = folder;
  }

  pathOf(kind: NoteKind, number: number): string {
    return join(this.folder, `${kind}-${number}`);
  }

  /** An operator's editor may have added an extension. */
  numbersOf(kind: NoteKind): number[] {
    const pattern = new RegExp(`^${kind}-(\\d{1,15})(?:\\.\\w+)?$`);
    return readdirSync(this.folder)
      .flatMap((name) => pattern.exec(name)?.[1] ?? [])
      .map(Number);
  }

  add(kind: NoteKind, number: number): void {
    if (this.numbersOf(kind).includes(number)) return;
    writeFileSync(this.pathOf(kind, number), '', { mode: 0o600 });
    syncFolder(this.folder);
  }

  /** Notes that this copy counts at a version. Only the last few such notes stay. */
  uphold(version: number): void {
    this.add('upheld', version);
    this.remove('disputed', [version]);
    this.remove(
      'upheld',
      this.numbersOf('upheld')
        .toSorted((a, b) => b - a)
        .slice(UPHELD_MAX),
    );
  }

  remove(kind: NoteKind, numbers: readonly number[] = this.numbersOf(kind)): void {
    for (const number of numbers) rmSync(this.pathOf(kind, number), { force: true });
  }
}
