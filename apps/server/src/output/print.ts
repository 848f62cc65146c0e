import { once } from 'node:events';
import { printable, printableJson } from '@flotilla/node/internal';

/** Writes one line to standard output. Control characters are escaped, line breaks too. Tabs separate fields. */
export function line(text: string): void {
  process.stdout.write(`${text.split('\t').map(printable).join('\t')}\n`);
}

/** Writes one line to standard error, with all control characters escaped. */
export function errorLine(text: string): void {
  process.stderr.write(`${printable(text)}\n`);
}

/** Writes a value as one line of JSON. */
export function json(value: unknown): void {
  process.stdout.write(`${printableJson(value)}\n`);
}

/** Resolves when the reader of standard output has caught up, so that long results do not pile up in memory. */
export async function readerKeepsUp(): Promise<void> {
  if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain');
}
