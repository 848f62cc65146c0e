import { expect, test } from 'vitest';
import { RecordingMachine } from '../../../test/world/recording-machine.js';
import { KeyedSessionLayer } from '../session/keyed-session-layer.js';
import type { StateMachine } from '../state-machine.js';
import { canFork } from './group-splits.js';

test('a group can be split only if its state machine has both fork and sessions', () => {
  const withoutFork: StateMachine = Object.assign(new RecordingMachine(), { fork: undefined as never });
  expect(canFork(new KeyedSessionLayer(new RecordingMachine()))).toBe(true);
  expect(canFork(new KeyedSessionLayer(withoutFork))).toBe(false);
  expect(canFork(new RecordingMachine())).toBe(false);
});
