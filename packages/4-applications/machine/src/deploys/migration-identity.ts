// Which migrations of a list a history has. A migration is known by its text, not by its position: a revert or a late
// merge shifts positions, and a migration would then be skipped, or taken for another.
//
// Text alone cannot tell an edited migration from a new one in its place. The first must not run again, and the second
// must run. Where neither a name, a mark nor an earlier deploy decides that, the comparison reports a conflict.

/** What identifies a migration. The engine derives it from the text. */
export interface MigrationIdentity {
  /** A digest of its SQL, without comments and spacing. */
  readonly id: string;
  /** The ids of its other forms: with its "down" part, and before the edits that its marks name. */
  readonly otherIds: readonly string[];
  /** The name of its file; empty in a list, and in a row without a header. */
  readonly name: string;
  /** Whether it is marked as edited, without the id of its earlier text. */
  readonly hasBareMark: boolean;
  /** The ids of the migrations that its marks declare as reverted. */
  readonly reverts: readonly string[];
  /** How each of its changes of the schema begins, and the tables that it writes. */
  readonly schemaChanges: readonly string[];
  readonly tables: readonly string[];
  /** For a row of a history: whether it has no header. Its writer took any marked text for an edit. */
  readonly lacksHeader?: boolean;
}

/** A migration that may or may not be an edit of one that has run. */
export interface Conflict {
  /** Its index in the list. */
  readonly at: number;
  readonly ran: MigrationIdentity;
}

export interface Comparison {
  /** The indexes of the list that the history lacks, and those that it has, in the order in which they ran. */
  readonly pending: readonly number[];
  readonly done: readonly number[];
  /** What has run, and is not in the list. */
  readonly unknown: readonly MigrationIdentity[];
  readonly conflict: Conflict | undefined;
}

/** @param reverted The ids of the migrations that an earlier deploy has taken back */
export function compareHistory(
  history: readonly MigrationIdentity[],
  list: readonly MigrationIdentity[],
  reverted: readonly string[] = [],
  judge: typeof verdictOn = verdictOn,
): Comparison {
  const pairs = new Pairs(history, list);
  pairs.pairByText();
  const declared = new Set(list.flatMap(({ reverts }) => reverts));
  const verdictOf = (row: number, at: number): Verdict => {
    const ran = history[row] as MigrationIdentity;
    if (declared.has(ran.id)) return 'other';
    const context = { isInItsPlace: pairs.isInPlace(row, at), wasReverted: reverted.includes(ran.id) };
    return judge(ran, list[at] as MigrationIdentity, context);
  };
  for (const at of pairs.pending()) {
    const row = pairs.unknown().find((each) => verdictOf(each, at) === 'edit');
    if (row !== undefined) pairs.pair(row, at);
  }
  const [pending, unknown] = [pairs.pending(), pairs.unknown()];
  const [conflict] = pending.flatMap((at) =>
    unknown.flatMap((row) =>
      verdictOf(row, at) === 'unclear' ? [{ at, ran: history[row] as MigrationIdentity }] : [],
    ),
  );
  return { pending, done: pairs.done(), unknown: unknown.map((row) => history[row] as MigrationIdentity), conflict };
}

/** Whether a database with the first migrations needs none of the others. */
export function includesAll(migrations: readonly MigrationIdentity[], others: readonly MigrationIdentity[]): boolean {
  const declared = new Set(migrations.flatMap(({ reverts }) => reverts));
  return compareHistory(migrations, others).pending.every((at) => declared.has((others[at] as MigrationIdentity).id));
}

/** Stands before each advice to put a migration back, since a long message loses its end between members. */
export const UNLESS_IT_DAMAGES = 'unless it damages rows, also restored ones';

/** What to tell a developer about a conflict. It follows the label of the migration. */
export function conflictText({ id, name, schemaChanges, tables }: MigrationIdentity): string {
  const [change = tables[0] && `a change of ${tables[0]}`] = schemaChanges;
  const ran = `the migration ${name || id}${change === undefined ? '' : ` (${change})`}`;
  return (
    `has not run, but ${ran} has, which this release lacks or has edited. If yours is an edit with the same schema, ` +
    `give it the line "-- flotilla: edited from ${id}". If it is new, and must run everywhere, give it the line ` +
    `"-- flotilla: reverted ${id}". Or, ${UNLESS_IT_DAMAGES}, put the other back as it was, and add yours after it`
  );
}

type Verdict = 'edit' | 'other' | 'unclear';

/** For a migration and a row whose texts differ. */
export function verdictOn(
  ran: MigrationIdentity,
  migration: MigrationIdentity,
  { isInItsPlace, wasReverted }: { readonly isInItsPlace: boolean; readonly wasReverted: boolean },
): Verdict {
  const isMarked = ran.hasBareMark || migration.hasBareMark;
  if (ran.name !== '' && migration.name !== '')
    return ran.name !== migration.name ? 'other' : isMarked ? 'edit' : 'unclear';
  const shares = (field: 'schemaChanges' | 'tables'): boolean =>
    ran[field].some((each) => migration[field].includes(each));
  // A migration that was merged late stands elsewhere in a history than in the list, and shifts the places of others.
  if (isMarked && shares('schemaChanges') && (isInItsPlace || !wasReverted)) return 'edit';
  if (!isInItsPlace) return 'other';
  // A squash may have left such a placeholder. To skip one loses nothing.
  if (migration.hasBareMark && migration.schemaChanges.length + migration.tables.length === 0) return 'edit';
  if (isMarked && ran.schemaChanges.length === 0 && shares('tables'))
    return ran.lacksHeader === true ? 'edit' : 'unclear';
  return wasReverted ? 'other' : 'unclear';
}

/** Which rows of a history are which migrations of a list. */
class Pairs {
  readonly #history: readonly MigrationIdentity[];
  readonly #list: readonly MigrationIdentity[];
  /** By row, the index in the list; -1 without one. */
  readonly #indexes: number[];
  readonly #paired = new Set<number>();

  constructor(history: readonly MigrationIdentity[], list: readonly MigrationIdentity[]) {
    this.#history = history;
    this.#list = list;
    this.#indexes = history.map(() => -1);
  }

  /** A list may have one text several times, and each counts. Names decide first which is which. */
  pairByText(): void {
    const rowsById = new Map<string, number[]>();
    for (const [row, { id, otherIds }] of this.#history.entries())
      for (const each of [id, ...otherIds]) rowsById.set(each, [...(rowsById.get(each) ?? []), row]);
    for (const needsName of [true, false]) {
      for (const at of this.pending()) {
        const { id, otherIds, name, reverts } = this.#list[at] as MigrationIdentity;
        // A migration that names itself as reverted runs once more.
        const counts = (ran: MigrationIdentity | undefined): boolean =>
          (!needsName || ran?.name === name) && (!reverts.includes(id) || ran?.reverts.includes(id) === true);
        const row = [id, ...otherIds]
          .flatMap((each) => rowsById.get(each) ?? [])
          .find((each) => this.#indexes[each] === -1 && counts(this.#history[each]));
        if (row !== undefined) this.pair(row, at);
      }
    }
  }

  pair(row: number, at: number): void {
    this.#indexes[row] = at;
    this.#paired.add(at);
  }

  /** Whether both follow the same migration, among those that are paired. */
  isInPlace(row: number, at: number): boolean {
    const before = this.#indexes.slice(0, row).reduce((last, index) => Math.max(last, index), -1);
    return before < at && ![...this.#paired].some((index) => before < index && index < at);
  }

  pending(): number[] {
    return [...this.#list.keys()].filter((at) => !this.#paired.has(at));
  }

  done(): number[] {
    return this.#indexes.filter((index) => index >= 0);
  }

  unknown(): number[] {
    return [...this.#indexes.keys()].filter((row) => this.#indexes[row] === -1);
  }
}
