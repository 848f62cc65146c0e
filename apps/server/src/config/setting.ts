/**
 * The type of a setting. `list` is written with commas on a command line and in the environment, as an array in a file.
 * A `number` may have the unit that its name implies (`unitOf`).
 */
export type SettingKind = 'string' | 'path' | 'number' | 'boolean' | 'list';

/** One setting of `flotilla serve`, known under one name on the command line, in the environment and in the file. */
export interface Setting {
  /** camelCase, as in the file. */
  readonly name: string;
  readonly kind: SettingKind;
  /** Undefined: none, which the description explains. */
  readonly default?: SettingValue | undefined;
  readonly description: string;
  /** For a list whose absence opens something: completes "leave it out to …". An empty flag or variable is refused. */
  readonly withoutIt?: string;
}

export type SettingValue = string | number | boolean | readonly string[];

/** The distinct items of a list with commas. */
export function splitList(text: string): readonly string[] {
  return [...new Set(text.split(',').map((item) => item.trim()))].filter((item) => item !== '');
}

/** The flag of a setting: `electionTimeoutMs` is `--election-timeout-ms`. */
export function flagOf(name: string): string {
  return `--${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

/** The environment variable of a setting: `electionTimeoutMs` is `FLOTILLA_ELECTION_TIMEOUT_MS`. */
export function variableOf(name: string): string {
  return `FLOTILLA_${name.replaceAll(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase()}`;
}
