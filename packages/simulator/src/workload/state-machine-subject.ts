import type { StateMachine } from '@flotilla/cluster';
import type { Model } from '@flotilla/linearizability';
import type { Prng } from '@flotilla/runtime/virtual';
import { StateMachineWorkload } from './state-machine-workload.js';
import type { Subject } from './workload.js';

/** Your state machine and its specification. */
export interface StateMachineSubjectOptions<Machine extends StateMachine, State, Input, Output> {
  /** A fresh state machine for a data group. */
  readonly create: (group: number) => Machine;
  /** The sequential model that each group's answers are checked against. */
  readonly model: Model<State, Input, Output>;
  /** What a client does next. */
  readonly draw: (prng: Prng) => Input;
  /** The command of an input; undefined for one that only reads, which `read` answers. */
  readonly encode: (input: Input) => Uint8Array | undefined;
  /** Decodes the result of a command. */
  readonly decode: (result: Uint8Array, input: Input) => Output;
  /** Answers an input without a command, from the state machine of any node that has caught up. */
  readonly read?: (machine: Machine, input: Input) => Output;
}

/**
 * Tests your own state machine. Clients propose and read on any node. Their history must be linearizable (Herlihy and
 * Wing), acknowledged commands must stay in the log, and all replicas must converge.
 */
export function stateMachineSubject<Machine extends StateMachine, State, Input, Output>(
  options: StateMachineSubjectOptions<Machine, State, Input, Output>,
): Subject {
  return {
    application: { open: () => ({ stateMachine: options.create }) },
    workload: (context) => new StateMachineWorkload(context, options),
  };
}
