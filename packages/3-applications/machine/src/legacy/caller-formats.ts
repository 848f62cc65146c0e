import type { EarlierFormats } from '../caller/member-caller.js';
import type { AnyMachine } from '../define-machine.js';
import { FollowedState } from './followed-state.js';
import { decodeLegacyHead } from './formats.js';
import { shapedCopyOf } from './machine-runner.js';
import { encodeMemberBatch } from './member-batch.js';

/** Lets a caller with the code of a machine work with members and instances of level 3. */
export function level3Formats(machine: AnyMachine): EarlierFormats {
  return {
    encode: encodeMemberBatch,
    stateReaderOf(headKey) {
      const followed = new FollowedState(machine, headKey);
      return (head, read) => shapedCopyOf(followed.stateOf(decodeLegacyHead(head), read));
    },
  };
}
