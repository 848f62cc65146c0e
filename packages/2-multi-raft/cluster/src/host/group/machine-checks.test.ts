import { expect, test } from 'vitest';
import type { StateMachine } from '../state-machine.js';
import { applyChecked, refusalOf } from './machine-checks.js';

test.each([
  [false, [2]],
  [true, [1, 2, 3]],
])('with leavesCommandsUnchanged %s, refusal and apply see the buffer %j', (leavesCommandsUnchanged, buffer) => {
  const seen: number[][] = [];
  const look = (bytes: Uint8Array): undefined => void seen.push([...new Uint8Array(bytes.buffer)]);
  const machine = {
    leavesCommandsUnchanged,
    refusal: look,
    apply: (commands) => commands.map(({ data }) => (look(data), data)),
  } as Partial<StateMachine> as StateMachine;
  const data = Uint8Array.of(1, 2, 3).subarray(1, 2);
  refusalOf(machine, data);
  void applyChecked(machine, [{ index: 1, term: 1, data }]);
  expect(seen).toEqual([buffer, buffer]);
});
