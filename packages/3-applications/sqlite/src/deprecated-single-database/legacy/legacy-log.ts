import { decode, encode } from '@flotilla/bytes/internal';
import { type FlotillaError, incompatibleVersion, shown } from '@flotilla/errors/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { DEFAULT_NAME_RULES, type Write } from '@flotilla/sqlite-engine/internal';
import { checkCommandBytes, type CommandLog } from '../commands/command-log.js';
import type { Written } from '../connection/sql-writer.js';
import { LEGACY_STATEMENT, legacyOutcome, type LegacyWrite } from './first-format.js';
import { legacyKindOf } from './first-rules.js';

/** What a write, or a random value, takes in an entry besides its own bytes, at most. */
const FRAMING_BYTES = { write: 48, random: 3 } as const;

/** The refusal of something that a member of release 0.6 could not apply. */
export function needsUpgrade(what: string): FlotillaError<'IncompatibleVersion'> {
  const message = `${what} has to wait until all members run Flotilla 0.7 or later, and are connected`;
  return incompatibleVersion('0.7', '0.6', message, { outcome: 'definite' });
}

/** Records the writes of one command in the format of release 0.6. */
export class LegacyLog implements CommandLog<readonly LegacyWrite[]> {
  readonly nowMs: number = Math.floor(systemRuntime.wallClock());
  bytes = 0;
  readonly #writes: LegacyWrite[] = [];
  #randoms: Uint8Array[] = [];

  get recorded(): readonly LegacyWrite[] | undefined {
    return this.#writes.length > 0 ? this.#writes : undefined;
  }

  record(given: Write, run: (write: Write) => Written): Written {
    const kind = legacyKindOf(given.sql);
    if (kind === undefined || !given.allowBareNamedParameters || given.allowUnknownNamedParameters)
      throw needsUpgrade(shown(given.sql));
    const write = encode(LEGACY_STATEMENT, given);
    checkCommandBytes((this.bytes += write.length + FRAMING_BYTES.write));
    this.#randoms = [];
    const written = run({ ...decode(LEGACY_STATEMENT, write), ...DEFAULT_NAME_RULES });
    const outcome = legacyOutcome(written, kind === 'schema');
    this.#writes.push({ write, nowMs: this.nowMs, randoms: this.#randoms, outcome });
    return written;
  }

  randomBytes(length: number): Uint8Array {
    checkCommandBytes((this.bytes += length + FRAMING_BYTES.random));
    const bytes = systemRuntime.randomBytes(length);
    this.#randoms.push(bytes);
    return bytes;
  }
}
