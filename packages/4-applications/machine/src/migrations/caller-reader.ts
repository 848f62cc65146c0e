import type { LegacyReaderOf } from '../caller/member-caller.js';
import type { AnyMachine } from '../machine-types.js';
import { FollowedState } from './followed-state.js';
import { decodeLegacyHead } from './formats.js';
import { shapedCopyOf } from './machine-runner.js';

/** Lets a caller with the code of a machine read the instances that are still stored as at level 3. */
export function level3Reader(machine: AnyMachine): LegacyReaderOf {
  return (headKey) => {
    const followed = new FollowedState(machine, headKey);
    return (head, read) => shapedCopyOf(followed.stateOf(decodeLegacyHead(head), read));
  };
}
