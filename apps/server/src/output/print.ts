import { once } from 'node:events';
import { styleText } from 'node:util';
import { denoHere, printable, printableJson } from '@flotilla/node/internal';
import { ExitCode } from '../errors/exit-code.js';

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
export async function stdoutDrained(): Promise<void> {
  if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain');
}

/** Prints the result of a command: `value` with `--json`, and otherwise `lines`. */
export function printResult(options: { readonly json?: boolean }, value: unknown, lines: readonly string[]): void {
  if (options.json === true) json(value);
  else for (const text of lines) line(text);
}

/** Writes a warning to standard error. */
export function warn(text: string): void {
  errorLine(`flotilla: warning: ${text}`);
}

/** The meaning of a colour. */
export type Tone = 'good' | 'bad' | 'heading';

const STYLES = { good: 'green', bad: 'red', heading: 'bold' } as const;

/**
 * Escapes text, and colours it if standard output is a terminal and colours are not disabled (https://no-color.org).
 */
export function toned(text: string, tone: Tone): string {
  if (text === '' || !process.stdout.isTTY || isPlain()) return printable(text);
  // Its own check of the stream reads variables, for which Deno needs a permission.
  return styleText(STYLES[tone], printable(text), { validateStream: false });
}

function isPlain(): boolean {
  const deno = denoHere();
  // Reading NO_COLOR needs a permission on Deno, but `noColor` does not.
  if (deno !== undefined) return deno.noColor;
  return (process.env['NO_COLOR'] ?? '') !== '' || process.env['TERM'] === 'dumb';
}

/**
 * Whether the user agrees to a destructive step: by `--yes`, or by typing "yes" on a terminal. If not, says that
 * nothing was changed, and sets the exit code.
 */
export async function confirmed(question: string, { yes }: { readonly yes?: boolean }): Promise<boolean> {
  if (yes === true || (await answerTo(`${printable(question)} Type yes to go on: `)) === 'yes') return true;
  errorLine('flotilla: nothing was changed. Add --yes to go on.');
  process.exitCode = ExitCode.refused;
  return false;
}

async function answerTo(prompt: string): Promise<string | undefined> {
  if (!process.stdin.isTTY || !process.stderr.isTTY) return undefined;
  const { createInterface } = await import('node:readline/promises');
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  try {
    return (await terminal.question(prompt)).trim().toLowerCase();
  } finally {
    terminal.close();
  }
}
