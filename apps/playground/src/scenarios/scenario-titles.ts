/** Titles by id, in the order in which to learn from them. Apart from the scenarios, so that the page need not load what plays them. */
export const SCENARIO_TITLES: ReadonlyMap<string, string> = new Map([
  ['election', 'An election'],
  ['write', 'A write'],
  ['cut-off', 'A leader cut off'],
  ['split-vote', 'A split vote'],
  ['lost-disk', 'A lost disk'],
  ['growth', 'Adding servers'],
  ['many-groups', 'Many groups'],
  ['split', 'A split under load'],
]);
