import { denoHere, printable } from '@flotilla/node/internal';

/** What a colour says. */
export type Tone = 'good' | 'bad' | 'heading';

/**
 * Codes that begin and end a style (ECMA-48, SGR). `styleText` of Node 22.12 cannot be told which stream the text is
 * for.
 */
const STYLES = { good: [32, 39], bad: [31, 39], heading: [1, 22] } as const;

/** Escapes text, and colours it if standard output is a terminal and colours are not disabled (https://no-color.org). */
export function toned(text: string, tone: Tone): string {
  if (text === '' || !process.stdout.isTTY || isPlain()) return printable(text);
  const [on, off] = STYLES[tone];
  return `\u001B[${on}m${printable(text)}\u001B[${off}m`;
}

function isPlain(): boolean {
  const deno = denoHere();
  // Deno asks before it shows a variable, and says this without being asked.
  if (deno !== undefined) return deno.noColor;
  return (process.env['NO_COLOR'] ?? '') !== '' || process.env['TERM'] === 'dumb';
}
