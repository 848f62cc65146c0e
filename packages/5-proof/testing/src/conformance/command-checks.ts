import { refusalOf } from '@flotilla/cluster/internal';
import type { Checks } from './trial.js';
import { ContractViolation } from './violation.js';

export const COMMAND_CHECKS: Checks = {
  // Without this check, poor questions would let any machine pass the others.
  async 'the answers show what the commands change'(trial) {
    for (const [from, to] of [
      [0, trial.half],
      [trial.half, trial.all],
    ] as const) {
      if (trial.answersDiffer(from, to)) continue;
      throw new ContractViolation(
        `commands[${from}] to commands[${to - 1}] change no answer. Add questions about the data that they write`,
      );
    }
  },

  async 'two instances give the same results and answers'(trial) {
    const replicas = [await trial.replicaAt(0), await trial.replicaAt(0)];
    for (const replica of replicas) await trial.expectToContinue(replica, 0, 'after the start of another instance');
  },

  async 'results do not depend on how the commands are batched'(trial) {
    for (const batchSize of [2, 3, trial.all]) {
      const replica = await trial.replicaAt(0);
      await trial.apply(replica, 0, trial.all, batchSize);
      await trial.expectState(replica, trial.all, `after batches of ${batchSize}`);
    }
  },

  async 'refusal accepts the commands in any state'(trial) {
    for (const position of [0, trial.half, trial.all]) {
      const { machine } = await trial.replicaAt(position);
      for (const [at, command] of trial.workload.commands.entries()) {
        const cause = refusalOf(machine, new Uint8Array(command));
        if (cause === undefined) continue;
        throw new ContractViolation(`commands[${at}] is refused after ${position} commands: ${cause.message}`, {
          cause,
        });
      }
    }
  },
};
