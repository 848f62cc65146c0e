// Many tools keep the statements that undo a migration in a file beside it.

const UNDO_WORDS: ReadonlySet<string> = new Set(['down', 'downgrade', 'undo', 'rollback', 'revert']);
const UP_WORDS: ReadonlySet<string> = new Set(['up', 'upgrade', 'do']);
/** Such as `2_b.down.sql` of golang-migrate, `002.undo.b.sql` of Postgrator, `2.b.rollback.sql` of Yoyo and `U2__b.sql` of Flyway. */
const TOOL_NAME = /(?:^|\.)(?:down|undo|rollback)\.|^u\d[\d._]*__/i;
/** These were never migrations. Release 0.7 ran all other files that undo one. */
const DOWN_SUFFIX = /[._-]down\.sql$/i;

/** What a file in a folder of migrations is. `undo` and `ignored` never run, but a history may have the former. */
export interface FileRole {
  readonly role: 'migration' | 'undo' | 'ignored';
  /** Why its name does not tell that for sure. */
  readonly doubt: string | undefined;
}

/** @param names All files `*.sql` of the folder */
export function roleOf(name: string, names: readonly string[]): FileRole {
  const undo = DOWN_SUFFIX.test(name) ? 'ignored' : 'undo';
  if (TOOL_NAME.test(name)) return { role: undo, doubt: undefined };
  if (!hasUndoWord(name)) return { role: 'migration', doubt: undefined };
  const others = names.filter((other) => !hasUndoWord(other));
  if (others.some((other) => stemOf(other) === stemOf(name))) return { role: undo, doubt: undefined };
  const number = numberOf(name);
  const hasOwnNumber = number !== undefined && others.every((other) => numberOf(other) !== number);
  const doubt =
    'its name does not tell whether it undoes another migration. If it does, end the name with ".down.sql". Otherwise rename it';
  if (undo === 'ignored') return { role: undo, doubt: hasOwnNumber ? doubt : undefined };
  // `7_revert_prices.sql` is a step forward, unless there is another migration 7.
  return { role: 'migration', doubt: hasOwnNumber ? undefined : doubt };
}

function wordsOf(name: string): string[] {
  return name.toLowerCase().split(/[._ -]+/);
}

function hasUndoWord(name: string): boolean {
  return wordsOf(name).some((word) => UNDO_WORDS.has(word));
}

/** The name without its direction. */
function stemOf(name: string): string {
  return wordsOf(name)
    .filter((word) => !UNDO_WORDS.has(word) && !UP_WORDS.has(word))
    .join();
}

/** The number with which a name begins, such as `002`, `1_2` of `V1_2__b.sql`, or a date with its time. */
function numberOf(name: string): string | undefined {
  return /^v?(\d+(?:[._-]\d+)*)/i.exec(name)?.[1];
}
