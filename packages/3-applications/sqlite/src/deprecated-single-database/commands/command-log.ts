import { decode, encode } from '@flotilla/bytes/internal';
import { limitExceeded } from '@flotilla/errors/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Write } from '@flotilla/sqlite-engine/internal';
import type { OpenDatabase } from '../connection/open-database.js';
import type { RowListener } from '../connection/row-digest.js';
import { SEED_BYTES, SeededRandom } from '../connection/seeded-random.js';
import type { Surroundings } from '../connection/sql-functions.js';
import type { Written } from '../connection/sql-writer.js';
import { type Circumstances, PARAMETERS, type RecordedCommand } from '../replica/entry.js';
import { type FloatText, FloatTextCollector, FloatTextCorrections } from '../runtimes/float-texts.js';
import { FullTextChanges } from '../runtimes/full-text-changes.js';

/** The most that the statements and parameters of one command may take. */
const COMMAND_BYTES_MAX = 2 * 1_048_576;
/** What a write takes in an entry besides its parameters, at most. */
const WRITE_BYTES = 10;
const NO_SEED = new Uint8Array(0);

/** Records what replicas need to repeat a command. */
export interface CommandLog<Recorded> {
  /** The present time for all its statements, in ms since 1970. */
  readonly nowMs: number;
  readonly bytes: number;
  /** See `RecordedCommand`. */
  fullTextDigest?: number | undefined;
  /** Undefined if it has written nothing. */
  readonly recorded: Recorded | undefined;
  /** Runs a write as the replicas will decode it. One that throws is not recorded. */
  record(write: Write, run: (write: Write, listener?: RowListener) => Written): Written;
  randomBytes(length: number): Uint8Array;
}

/** @throws {FlotillaError} LimitExceeded */
export function checkCommandBytes(bytes: number): void {
  if (bytes <= COMMAND_BYTES_MAX) return;
  const message = `the writes of a command may take ${COMMAND_BYTES_MAX} bytes with their parameters; divide it into several`;
  throw limitExceeded('bytes of the writes of a command', COMMAND_BYTES_MAX, bytes, message);
}

/** The time and the seed of a trial. */
export class NewCircumstances implements Circumstances {
  readonly nowMs: number = Math.floor(systemRuntime.wallClock());
  seed: Uint8Array = NO_SEED;
  #random: SeededRandom | undefined;

  randomBytes(length: number): Uint8Array {
    this.#random ??= new SeededRandom((this.seed = systemRuntime.randomBytes(SEED_BYTES)));
    return this.#random.bytes(length);
  }
}

/** What a replica gives the statements that ran in these circumstances. */
export function surroundingsOf({ nowMs, seed }: Circumstances): Surroundings {
  let random: SeededRandom | undefined;
  return {
    now: () => nowMs,
    randomBytes(length) {
      // A replica that differs may need random numbers where the trial did not.
      random ??= new SeededRandom(seed.length === SEED_BYTES ? seed : new Uint8Array(SEED_BYTES));
      return random.bytes(length);
    },
  };
}

/** Records each statement once, and each write with its parameters and its digest. */
export class DigestLog extends NewCircumstances implements CommandLog<RecordedCommand> {
  fullTextDigest: number | undefined;
  readonly #statements = new Map<string, number>();
  readonly #writes: RecordedCommand['writes'][number][] = [];
  readonly #floatTexts: FloatTextCollector | undefined;
  #writtenBytes = 0;

  constructor(hasFloatTexts: boolean = false) {
    super();
    this.#floatTexts = hasFloatTexts ? new FloatTextCollector() : undefined;
  }

  get bytes(): number {
    return this.#writtenBytes + (this.#floatTexts?.bytes ?? 0);
  }

  get recorded(): RecordedCommand | undefined {
    if (this.#writes.length === 0) return undefined;
    const { nowMs, seed, fullTextDigest } = this;
    return { nowMs, seed, statements: [...this.#statements.keys()], writes: this.#writes, fullTextDigest };
  }

  record(write: Write, run: (write: Write, listener?: RowListener) => Written): Written {
    const { sql } = write;
    const parameters = encode(PARAMETERS, write);
    let statement = this.#statements.get(sql);
    if (statement === undefined) {
      this.#statements.set(sql, (statement = this.#statements.size));
      this.#writtenBytes += Buffer.byteLength(sql);
    }
    checkCommandBytes((this.#writtenBytes += parameters.length + WRITE_BYTES));
    const texts: FloatText[] = [];
    const written = run(writeOf(sql, parameters), this.#floatTexts?.listenerFor(texts));
    this.#writes.push({ statement, parameters, digest: written.digest, texts: texts.length > 0 ? texts : undefined });
    return written;
  }
}

function writeOf(sql: string, parameters: Uint8Array): Write {
  const { named, values, allowBareNamedParameters, allowUnknownNamedParameters } = decode(PARAMETERS, parameters);
  return { sql, named, values, allowBareNamedParameters, allowUnknownNamedParameters };
}

/**
 * Runs the writes of a command again.
 *
 * @param differs Hears of each that has another result here, and of the recorded digest
 */
export function repeatCommand(
  database: OpenDatabase,
  command: RecordedCommand,
  differs: (sql: string, written: Pick<Written, 'digest' | 'error'>, expected: number) => void,
): void {
  const surroundings = surroundingsOf(command);
  const { statements, fullTextDigest } = command;
  using fullText = fullTextDigest === undefined ? undefined : new FullTextChanges(database.connection);
  for (const { statement, parameters, digest, texts } of command.writes) {
    const sql = statements[statement] ?? '';
    const corrections = texts && new FloatTextCorrections(texts);
    const written = database.writer.repeat(writeOf(sql, parameters), surroundings, corrections?.listener);
    if (corrections?.store(database) === false || written.digest !== digest) differs(sql, written, digest);
  }
  const digest = fullText?.digest() ?? 0;
  if (fullTextDigest !== undefined && digest !== fullTextDigest)
    differs(statements.join('; '), { digest }, fullTextDigest);
}
