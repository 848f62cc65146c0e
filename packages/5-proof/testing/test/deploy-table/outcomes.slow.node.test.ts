import { test } from 'vitest';
import { KINDS } from './ledger.js';
import { checkOutcome, OUTCOMES } from './outcomes.js';

for (const row of OUTCOMES)
  for (const kind of KINDS.slice(0, row.isOnlyForDatabases ? 1 : 2))
    test.for([3, 5])(`${row.deploy}, for a ${kind} on %i members`, (members) => checkOutcome(row, kind, members));
