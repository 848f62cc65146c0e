import { utf8Encode } from '@flotilla/bytes/internal';
import type { ReadKey } from '@flotilla/machine-format/internal';
import type { AnyMachine } from '../machine-types.js';
import { type LegacyHead, partSuffix } from './formats.js';
import { type Loaded, MachineRunner } from './machine-runner.js';

/** Computes the state of one instance from its keys, outside a replica. */
export class FollowedState {
  readonly #runner: MachineRunner;
  readonly #key: Uint8Array;
  #last: { readonly part: unknown; readonly calls: number; readonly loaded: Loaded } | undefined;

  constructor(machine: AnyMachine, headKey: string) {
    this.#runner = new MachineRunner(machine);
    this.#key = utf8Encode(headKey);
  }

  stateOf(head: LegacyHead, read: ReadKey): Loaded {
    const part = read(partSuffix(0));
    // While a large state has not been saved again, only the new calls are run.
    const from =
      part !== undefined && part === this.#last?.part
        ? this.#last
        : { calls: 0, loaded: this.#runner.saved(head, read) };
    this.#last = {
      part,
      calls: head.calls,
      loaded: this.#runner.replay(this.#key, from.loaded, head, read, from.calls),
    };
    return this.#last.loaded;
  }
}
