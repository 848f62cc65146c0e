import { databaseMachine, machinesByName } from '@flotilla/machine/internal';
import { expect, test } from 'vitest';
import { simulatedCodeOf } from './simulated-code.js';

function codeOf(file: string, commands: Record<string, () => number>) {
  return simulatedCodeOf(machinesByName({ machine: databaseMachine({ migrations: [], commands }, {}, [file]) }));
}

test('the code of a simulated member depends on its functions, and not on the folder of the clone', () => {
  const [one, other] = [{ add: () => 1 }, { add: () => 2 }];
  expect(codeOf('/one/bank.js', one)).toEqual(codeOf('/other/bank.js', one));
  expect(codeOf('/one/bank.js', one)).not.toEqual(codeOf('/one/bank.js', other));
});
