import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { invalidConfig } from '@flotilla/errors/internal';
import { denoHere } from '../deno/deno.js';
import { printable } from '../log/printable.js';

/** The environment in which a path is resolved. */
export interface PathHost {
  readonly isWindows: boolean;
  /** Undefined if it is unknown, or Deno hides it. */
  home(): string | undefined;
  exists(path: string): boolean;
  readonly warn: (message: string) => void;
}

/** This process. It never makes Deno prompt, and writes warnings to standard error. */
export const PATH_HOST: PathHost = {
  isWindows: process.platform === 'win32',
  home() {
    const deno = denoHere();
    if (deno === undefined || deno.permission({ name: 'sys', kind: 'homedir' }) === 'granted') return homedir();
    return deno.permission({ name: 'env', variable: 'HOME' }) === 'granted' ? process.env['HOME'] : undefined;
  },
  exists: (path) => (denoHere()?.permission({ name: 'read', path }) ?? 'granted') === 'granted' && existsSync(path),
  warn: (message) => void process.stderr.write(`flotilla: warning: ${printable(message)}\n`),
};

/**
 * Reads a path that no shell has expanded: a leading `~` is the home folder. Refuses a path that would create a folder
 * with an unintended name, such as `$HOME` or `C:\data` on Linux. If such a path exists as it is written, it is
 * used with a warning, because earlier releases stored data there.
 *
 * @param name The flag, variable or option, for messages
 * @throws {FlotillaError} InvalidConfig
 */
export function parsePath(text: string, name: string, host: PathHost = PATH_HOST): string {
  const isInHome = (host.isWindows ? /^~([/\\]|$)/ : /^~(\/|$)/).test(text);
  const mistake = mistakeIn(text, host.isWindows);
  if (!isInHome && mistake === undefined) return text;
  const shown = JSON.stringify(text);
  if (host.exists(text)) {
    const literal = JSON.stringify(resolve(text));
    const problem = mistake ?? 'is not read as a path in the home folder';
    host.warn(`${name}: ${shown} ${problem}. Using ${literal}, because it exists; move it to where it belongs`);
    return text;
  }
  if (mistake !== undefined) throw invalidConfig(name, `${shown} ${mistake}`);
  const home = host.home();
  if (home !== undefined && home !== '') return join(home, text.slice(1));
  const cause = 'the home folder is unknown. Write the full path, or on Deno add --allow-sys=homedir';
  throw invalidConfig(name, `${shown} starts with ~, but ${cause}`);
}

function mistakeIn(text: string, isWindows: boolean): string | undefined {
  if (!isWindows && /^[a-z]:([/\\]|\p{Cc})|^[^/][^\\]*\\|^\\/iu.test(text)) {
    return 'is a Windows path, and this system is not Windows. Write the path with / and without a drive';
  }
  if (/\p{Cc}/u.test(text)) {
    return /^\P{Cc}+\r$/u.test(text)
      ? 'ends with a carriage return. Save the file that sets it with LF line ends'
      : 'contains a control character. In JSON and JavaScript, write each backslash twice, or use /';
  }
  if (/^(\$[A-Za-z_{(]|%\w+%)/.test(text)) return 'starts with a variable that was not expanded. Write the full path';
  if (/^~[\w.-]+[/\\]/.test(text)) return 'names the home folder of a user. Write the full path';
  if (/^(["']).*\1$/.test(text)) return 'includes its quotes. Remove them';
  return undefined;
}
