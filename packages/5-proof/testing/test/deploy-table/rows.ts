// The rows of the table of deploys. Together they have each pair of choices.

const CHOICES = {
  edit: [
    'a typo in another file',
    'an added check',
    'a refactoring',
    'a minified bundle',
    'a new version of a dependency',
    'only a migration',
    'a new command',
    'a new argument',
    'a property that the command reads',
    'a property that a helper reads',
    'a property that only Drizzle reads',
  ],
  /** Whether the later release adds the column for a new value, or the earlier release has that column already. */
  column: ['no new column', 'a new column'],
  functions: ['plain', 'wrapped'],
  place: ['own files', 'a linked package', 'a copied package'],
  module: ['with module', 'without module'],
  release: ['without release', 'with release'],
  members: [5, 3],
  caller: ['the new member', 'a client', 'an old member'],
} as const;

export type Row = { readonly [Name in keyof typeof CHOICES]: (typeof CHOICES)[Name][number] };

/** Release 0.10 failed these deploys. Each needs more than two choices to go wrong. */
export const REGRESSIONS: readonly Partial<Row>[] = [
  {
    edit: 'a property that the command reads',
    column: 'no new column',
    place: 'a copied package',
    module: 'with module',
    release: 'without release',
    members: 3,
    caller: 'the new member',
  },
  {
    edit: 'a property that only Drizzle reads',
    column: 'a new column',
    place: 'a copied package',
    module: 'with module',
    release: 'with release',
    members: 5,
    caller: 'the new member',
  },
  {
    edit: 'a typo in another file',
    column: 'no new column',
    functions: 'wrapped',
    place: 'own files',
    module: 'with module',
    members: 5,
    caller: 'the new member',
  },
  { edit: 'an added check', functions: 'plain', place: 'own files', members: 5, caller: 'the new member' },
];

/** Whether the later release stores a value that the earlier release would drop. */
export function hasNewValue({ edit }: Row): boolean {
  return edit === 'a new argument' || isReadByHelper(edit) || edit === 'a property that the command reads';
}

function isReadByHelper(edit: Row['edit']): boolean {
  return (
    edit === 'a property that a helper reads' ||
    edit === 'a property that only Drizzle reads' ||
    edit === 'a new version of a dependency'
  );
}

/** Whether the later release adds a migration, and a word to the text of this function. Older code then refuses it. */
export function needsNewCode({ edit, column, functions }: Row, name: 'pay' | 'tip'): boolean {
  if (column === 'no new column') return false;
  if (edit === 'a minified bundle') return true;
  const changesPay = ['an added check', 'a refactoring', 'a new argument', 'a property that the command reads'];
  return name === 'pay' && functions === 'plain' && changesPay.includes(edit);
}

function allCombinations(): Row[] {
  let rows: object[] = [{}];
  for (const [name, choices] of Object.entries(CHOICES))
    rows = rows.flatMap((row) => choices.map((choice) => ({ ...row, [name]: choice })));
  return rows as Row[];
}

function pairsOf(row: Row): string[] {
  const choices = Object.values(row);
  return choices.flatMap((first, at) => choices.slice(at + 1).map((second) => `${first}, ${second}`));
}

/** Begins with the regressions. Then it adds the row with the most missing pairs, until no pair is missing. */
export function rowsWithEachPair(): Row[] {
  const all = allCombinations().map((row) => ({ row, pairs: pairsOf(row) }));
  const missing = new Set(all.flatMap(({ pairs }) => pairs));
  const rows: Row[] = [];
  while (missing.size > 0) {
    const wanted = Object.entries(REGRESSIONS[rows.length] ?? {});
    const best = all
      .filter(({ row }) => wanted.every(([name, choice]) => row[name as keyof Row] === choice))
      .map((each) => ({ ...each, gain: each.pairs.filter((pair) => missing.has(pair)).length }))
      .reduce((one, other) => (other.gain > one.gain ? other : one));
    if (best.gain === 0) throw new Error(`no row may have these pairs: ${[...missing].join('; ')}`);
    for (const pair of best.pairs) missing.delete(pair);
    rows.push(best.row);
  }
  return rows;
}
