import type { IndexValue } from '@flotilla/protocol';

/**
 * A value of an index as a person types it, in a URL or a command: JSON if it is that, and otherwise the text itself.
 */
function indexValueOf(text: string): IndexValue {
  try {
    return JSON.parse(text) as IndexValue;
  } catch {
    return text;
  }
}

/** The bounds of a search, without those that were not given. */
export function boundsOf(typed: Readonly<Partial<Record<'equals' | 'from' | 'to', string | undefined>>>): object {
  const names = (['equals', 'from', 'to'] as const).filter((name) => typed[name] !== undefined);
  return Object.fromEntries(names.map((name) => [name, indexValueOf(typed[name] as string)]));
}
