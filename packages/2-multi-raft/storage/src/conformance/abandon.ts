/** The part of a test's location that lets a suite check durability. */
export interface Abandonable<Part> {
  /**
   * Ends the open part as a crash would, without its `close`: drop the connection to the database, or go on with a copy
   * of the files. The next `open` must find only what would have survived. The suite does not use the part again.
   *
   * Without this method, the suite closes the part instead, and warns that it has not checked durability.
   */
  abandon?(part: Part): void | Promise<void>;
}

interface Closable {
  close(): Promise<void>;
}

export type Abandon = <Part extends Closable>(under: Abandonable<Part>, part: Part) => Promise<void>;

/** @returns how one suite abandons its parts. It warns at most once. */
export function abandoning(suite: string): Abandon {
  let hasWarned = false;
  return async (under, part) => {
    if (under.abandon !== undefined) return under.abandon(part);
    if (!hasWarned)
      console.warn(`${suite} has not checked durability, because the result of create() has no abandon()`);
    hasWarned = true;
    return part.close();
  };
}
