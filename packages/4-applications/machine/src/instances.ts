import type { BasicCalls, CallGate, Instances } from '@flotilla/client/internal';
import { type ClientSource, instancesFrom } from '@flotilla/client/internal/machine';
import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';
import { type CallingMember, MemberCaller } from './caller/member-caller.js';
import type { AnyMachine } from './machine-types.js';
import { anyStateDecoder } from './migrations/caller-reader.js';

/** The instances of a machine, for a caller that has its code. */
export function instancesOf<M extends AnyMachine>(
  machine: M,
  client: BasicCalls | ClientSource,
  member: CallingMember = { node: () => 0 },
  name: string = DEFAULT_MACHINE,
  gate?: CallGate,
): Instances<M> {
  return instancesFrom({
    machine: name,
    gate,
    names: [...Object.keys(machine.commands), ...Object.keys(machine.queries)],
    client: typeof client === 'function' ? client : () => client,
    callerOf: (parts) =>
      new MemberCaller(machine, parts, (headKey) => anyStateDecoder(machine, parts.runtime, headKey), member),
  });
}
