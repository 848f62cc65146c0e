// During a rolling upgrade, commands run in the version that all members have. A caller with the next version must not
// get a result whose shape it does not expect.
import { incompatibleVersion, shown } from '@flotilla/errors/internal';
import type { Call } from '@flotilla/kv/internal/protocol';
import {
  copyOf,
  failureOutcome,
  type InstanceState,
  isReturned,
  returned,
  settle,
  stateOf,
  type Steps,
} from '@flotilla/machine-format/internal';
import type { MachineCode } from '../instance/machine-code.js';
import { PendingChanges } from '../instance/pending-changes.js';
import type { Circumstances } from '../instance/run-context.js';
import { hasShapeOf } from '../instance/same-shape.js';

/** Makes the outcome of the earlier version one that the caller expects. */
type Adapt = (outcome: Uint8Array) => Uint8Array;

/**
 * Tries commands in both versions, on a state that it uses up. Returns an adapter for each of the first calls that can
 * run in the earlier version.
 */
export function* adaptersFor(
  code: MachineCode,
  earlier: number,
  state: InstanceState,
  calls: readonly Call[],
  context: Omit<Circumstances, 'timers'>,
): Steps<readonly Adapt[]> {
  const [old, own] = [new PendingChanges(state), new PendingChanges(stateOf(state.head, copyOf(state.current)))];
  const resultOf = (changes: PendingChanges, version: number, call: Call): { readonly value: unknown } | undefined => {
    try {
      const run = code.command(changes.state, version, call, { ...context, timers: changes.timers });
      changes.accept(run, context.now);
      return { value: settle(run.outcome) };
    } catch {
      // Only results have a shape.
      return undefined;
    }
  };
  const adapters: Adapt[] = [];
  for (const call of calls) {
    const [given, expected] = [resultOf(old, earlier, call), resultOf(own, code.version, call)];
    if (expected !== undefined && expected.value === undefined) adapters.push(withoutResult);
    else if (given === undefined || hasShapeOf(expected?.value, given.value)) adapters.push((outcome) => outcome);
    else break;
    yield;
  }
  return adapters;
}

function withoutResult(outcome: Uint8Array): Uint8Array {
  return isReturned(outcome) ? returned(undefined) : outcome;
}

/** The outcome of a command that cannot run in the earlier version. */
export function otherShape({ name }: Call, own: number, earlier: number): Uint8Array {
  const message =
    `commands still run in version ${earlier} of the machine, where the result of ${shown(name)} has another shape; ` +
    `nothing was changed. It can be called once all members have version ${own}`;
  return failureOutcome(
    incompatibleVersion(`version ${own} of the machine`, `version ${earlier} of the machine`, message),
  );
}
