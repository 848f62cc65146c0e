import {
  type Codec,
  concat,
  decode,
  encode,
  equals,
  struct,
  utf8Encode,
  varint,
  versioned,
} from '@flotilla/bytes/internal';
import type { Command, PinnedSnapshot, StateMachine } from '@flotilla/cluster';
import { type FlotillaError, malformed, toFlotillaError, unsupportedVersion } from '@flotilla/errors/internal';
import { RECORD_VALUES } from '../format/machine-entries.js';

/** The `RecordKeys` of a cluster without a store, and their lock. */
export interface Register {
  /** Rises by one with each change, also with the renewal of the lock. */
  readonly version: number;
  /** The node that has the lock; 0 if it is free. */
  readonly holder: number;
  readonly values: ReadonlyMap<string, Uint8Array>;
}

const NAME = 'the record of the backups';
/** A program may propose commands of its own to group 0. They lack this prefix, and change nothing. */
const MAGIC = utf8Encode('FLOTRCRD');
const EMPTY: Register = { version: 0, holder: 0, values: new Map() };

export const REGISTER: Codec<Register> = versioned(
  1,
  struct<Register>({ version: varint, holder: varint, values: RECORD_VALUES }),
  unsupportedVersion(NAME, 1),
);

/** A command, its result, and a snapshot all have this form. */
export function encodeRegister(register: Register): Uint8Array {
  return concat([MAGIC, encode(REGISTER, register)]);
}

function decodeRegister(bytes: Uint8Array): Register | undefined {
  if (!equals(bytes.subarray(0, MAGIC.length), MAGIC)) return undefined;
  return decode(REGISTER, bytes.slice(MAGIC.length), malformed(NAME));
}

/**
 * Keeps a register in group 0. A command replaces it if it has the next version, so a command may be repeated, and a
 * stale writer changes nothing. The result is the register after the command.
 */
export class RecordMachine implements StateMachine {
  register: Register;
  readonly #onChange: (() => void) | undefined;

  constructor(register: Register = EMPTY, onChange?: () => void) {
    this.register = register;
    this.#onChange = onChange;
  }

  apply(commands: readonly Command[]): Uint8Array[] {
    return commands.map(({ data }) => {
      const next = decodeRegister(data);
      if (next === undefined) return new Uint8Array(0);
      if (next.version === this.register.version + 1) {
        this.register = next;
        this.#onChange?.();
      }
      return encodeRegister(this.register);
    });
  }

  refusal(command: Uint8Array): FlotillaError | undefined {
    try {
      return void decodeRegister(command);
    } catch (error) {
      return toFlotillaError(error);
    }
  }

  /** It is empty until the first change, as release 0.11 wrote it. */
  snapshot(): PinnedSnapshot {
    const { register } = this;
    return {
      async *read() {
        if (register.version > 0) yield encodeRegister(register);
      },
      release: () => undefined,
    };
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const copies: Uint8Array[] = [];
    for await (const chunk of chunks) copies.push(new Uint8Array(chunk));
    this.register = decodeRegister(concat(copies)) ?? EMPTY;
  }
}
