import { FlotillaError, isError, isFlotillaError, shown } from '@flotilla/errors/internal';
import { asUser, thrownBy } from '@flotilla/machine-format/internal';

declare const console: { error(...parts: unknown[]): void };

/** An instance for which an index has no entries. */
export interface IndexFailure {
  readonly index: string;
  readonly key: string | undefined;
  /** As in `IndexValues.failures`. */
  readonly error: unknown;
}

/** Throws an error of the same name or code, whose message also names the index and the instance. */
export function throwFailure({ index, key, error }: IndexFailure): never {
  const start = `the index ${shown(index)} fails for ${instanceText(key)}`;
  if (isFlotillaError(error)) {
    const { code, details, message } = error;
    throw new FlotillaError(code, { message: `${start}: ${message}`, details, outcome: 'definite' } as never);
  }
  const cause = thrownBy(error);
  return asUser(() => {
    if (!isError(cause)) throw cause;
    throw Object.assign(new Error(`${start}: ${cause.message}`, { cause }), cause, { name: cause.name });
  });
}

/** A token or a monitor may hear this, so it names neither the instance nor what its state has caused. */
export function publicReasonOf({ index, error }: IndexFailure, member: number): string {
  const what = isFlotillaError(error) ? `fails with ${shown(error.code)}` : 'throws';
  return `the index ${shown(index)} ${what} for an instance, which member ${member} has printed`;
}

/** Prints the first failure of each index. */
export class IndexFailurePrinter {
  readonly #printed = new Set<string>();

  print(machine: string, { index, key, error }: IndexFailure): void {
    if (this.#printed.has(`${machine} ${index}`)) return;
    this.#printed.add(`${machine} ${index}`);
    // The first argument is a format, so the key must not be in it.
    console.error(
      'flotilla: an index fails:',
      `${index} for ${instanceText(key)} of ${shown(machine)}:`,
      thrownBy(error),
    );
  }
}

function instanceText(key: string | undefined): string {
  return key === undefined ? 'the instance without a key' : `the instance ${shown(key)}`;
}
