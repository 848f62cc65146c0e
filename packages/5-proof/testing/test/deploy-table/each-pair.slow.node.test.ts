// The rows that give the table each pair of choices.
import { test } from 'vitest';
import { deployAndTakeBack } from './deploy.js';
import { REGRESSIONS, rowsWithEachPair } from './rows.js';

for (const row of rowsWithEachPair().slice(REGRESSIONS.length))
  test(Object.values(row).join(', '), () => deployAndTakeBack(row));
