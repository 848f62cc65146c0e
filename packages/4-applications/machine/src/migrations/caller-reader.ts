import { headAmong, type StateDecoder, stateDecoder } from '@flotilla/client/internal/machine';
import { type InstanceState, stateOf } from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import type { AnyMachine } from '../machine-types.js';
import { FollowedState } from './followed-state.js';
import { decodeLegacyHead } from './formats.js';
import { shapedCopyOf } from './machine-runner.js';

/** Like `stateDecoder`. With the code of its machine, it also reads an instance that is still stored as at level 3. */
export function anyStateDecoder(machine: AnyMachine, runtime: Runtime, headKey: string): StateDecoder {
  const [decode, followed] = [stateDecoder(runtime, headKey), new FollowedState(machine, headKey)];
  let last: InstanceState | undefined;
  return async (pairs) => {
    const head = headAmong(pairs, headKey);
    if (head.former === undefined) return await decode(pairs);
    if (last?.head.id === head.id) return last;
    const loaded = followed.stateOf(decodeLegacyHead(head.former), (suffix) => pairs.get(headKey + suffix)?.value);
    return (last = stateOf(head, shapedCopyOf(loaded)));
  };
}
