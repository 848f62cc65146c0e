import { isObject } from './argument-rules.js';
import type { FlotillaError } from './flotilla-error.js';
import { invalidConfig } from './named-errors.js';

/**
 * The options whose absence grants rights, drops a protection or founds a cluster. Each has the text that completes
 * the sentence "leave it out to …".
 */
export type GuardedOptions = Readonly<Record<string, string>>;

/**
 * Refuses a guarded option that is present, but undefined, null or empty. `tls: process.env.TLS` gives such a value if
 * the variable is not set, and its author has not chosen to do without the option.
 *
 * @param parent Comes before the name in the error, such as `backups.`
 * @throws {FlotillaError} InvalidConfig
 */
export function checkNoneUnset(options: unknown, guarded: GuardedOptions, parent = ''): void {
  if (!isObject(options)) return;
  for (const [name, withoutIt] of Object.entries(guarded)) {
    if (name in options && (options[name] ?? '') === '') throw unsetOption(parent + name, options[name], withoutIt);
  }
}

/** The error of `checkNoneUnset`, also for a flag, a variable or an entry of a file. */
export function unsetOption(name: string, value: unknown, withoutIt: string): FlotillaError<'InvalidConfig'> {
  const reason = `is ${value === '' ? 'empty' : String(value)}, as from a variable that is not set. Give it a value, or leave it out to ${withoutIt}`;
  return invalidConfig(name, reason, { message: `${name} ${reason}` });
}
