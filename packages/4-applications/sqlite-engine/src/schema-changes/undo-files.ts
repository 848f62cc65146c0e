// Many tools keep the statements that undo a migration in a file beside it.

const UNDO_WORDS: ReadonlySet<string> = new Set(['down', 'downgrade', 'undo', 'rollback', 'revert', 'reverse']);
const UP_WORDS: ReadonlySet<string> = new Set(['up', 'upgrade', 'do']);
/** Such as `2_b.up.sql` of golang-migrate, `002.do.b.sql` of Postgrator and `V2__b.sql` of Flyway. */
const UP_NAME = /\.up\.sql$|^\d+\.do\.|^v\d[\d._]*__/i;
/** Their counterparts, and `2.b.rollback.sql` of Yoyo. */
const UNDO_NAME = /(?:^|\.)(?:down|undo|rollback)\.sql$|^\d+\.(?:down|undo)\.|^u\d[\d._]*__/i;
/** No history has these. It may have any other file that undoes a migration. */
const DOWN_SUFFIX = /[._-]down\.sql$/i;
const DOUBT =
  'its name does not tell whether it undoes another migration. If it does, end the name with ".down.sql". Otherwise end it with ".up.sql"';

/** What a file in a folder of migrations is. `undo` and `ignored` never run, but a history may have the former. */
export interface FileRole {
  readonly role: 'migration' | 'undo' | 'ignored';
  /** Why its name does not tell that for sure. */
  readonly doubt: string | undefined;
}

/** @param names All files `*.sql` of the folder */
export function roleOf(name: string, names: readonly string[]): FileRole {
  const undo = DOWN_SUFFIX.test(name) ? 'ignored' : 'undo';
  const isUp =
    UP_NAME.test(name) && undo !== 'ignored' && !/\.(?:undo|rollback)\.sql$/i.test(name.replace(/^\d+\.do\./, ''));
  if (!isUp && UNDO_NAME.test(name)) return { role: undo, doubt: undefined };
  if (!wordsOf(name).some((word) => UNDO_WORDS.has(word))) return { role: 'migration', doubt: undefined };
  const others = names.filter((other) => other !== name);
  if (others.some((other) => undoes(name, other))) return { role: undo, doubt: undefined };
  if (isUp) return { role: 'migration', doubt: undefined };
  const number = numberOf(name);
  const hasOwnNumber =
    number !== undefined && others.every((other) => numberOf(other) !== number || undoes(other, name));
  if (undo === 'ignored') return { role: undo, doubt: hasOwnNumber ? DOUBT : undefined };
  // `7_revert_prices.sql` is a step forward, unless there is another migration 7.
  return { role: 'migration', doubt: hasOwnNumber ? undefined : DOUBT };
}

/** Whether a name is the other with one word more, or with that word in the place of "up". */
function undoes(name: string, other: string): boolean {
  const [words, otherWords] = [wordsOf(name), wordsOf(other)];
  return words.some(
    (word, at) =>
      UNDO_WORDS.has(word) &&
      words.toSpliced(at, 1).join() === otherWords.toSpliced(at, Number(UP_WORDS.has(otherWords[at] ?? ''))).join(),
  );
}

function wordsOf(name: string): string[] {
  return name.split(/[._ -]+|(?=[A-Z][a-z])/).map((word) => word.toLowerCase());
}

/** The number with which a name begins, such as `002`, `1_2` of `V1_2__b.sql`, or a date with its time. */
function numberOf(name: string): string | undefined {
  return /^v?(\d+(?:[._-]\d+)*)/i.exec(name)?.[1]?.replace(/^0+/, '');
}
