import { messageOf } from './value-text.js';

/** Rules by name. A rule is broken if it returns false or throws, so it may also use assertions. */
export type Invariants<Args extends readonly unknown[]> = Readonly<Record<string, (...args: Args) => boolean | void>>;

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
