import { check, FUNCTION, record } from '@flotilla/errors/internal';
import { messageOf } from './value-text.js';

/** Rules by name. A rule is broken if it returns false or throws, so it may also use assertions. */
export type Invariants<Args extends readonly unknown[]> = Readonly<Record<string, (...args: Args) => boolean | void>>;

/** @throws {FlotillaError} InvalidArgument unless the option is an object of functions */
export function checkedRules(option: string, rules: unknown): Invariants<unknown[]> {
  for (const [name, rule] of Object.entries(record(option, rules))) check(`${option}.${name}`, rule, FUNCTION);
  return rules as Invariants<unknown[]>;
}

/** Says which rule is broken, as the start of a sentence. */
export function brokenInvariant<Args extends readonly unknown[]>(
  invariants: Invariants<Args>,
  ...args: Args
): string | undefined {
  for (const [name, holds] of Object.entries(invariants)) {
    const rule = `the invariant ${JSON.stringify(name)}`;
    try {
      const verdict: unknown = holds(...args);
      if (verdict instanceof Promise) {
        verdict.catch(() => undefined);
        return `${rule} must not be async, but returns a promise`;
      }
      if (verdict !== undefined && !verdict) return `${rule} does not hold`;
    } catch (error) {
      return `${rule} throws (${messageOf(error)})`;
    }
  }
  return undefined;
}
