// The rows of the table that have failed before. The slow tests run the other rows.
import { test } from 'vitest';
import { deployAndTakeBack } from './deploy.js';
import { REGRESSIONS, rowsWithEachPair } from './rows.js';

for (const row of rowsWithEachPair().slice(0, REGRESSIONS.length))
  test(Object.values(row).join(', '), () => deployAndTakeBack(row));
