import type { Answer, Replica } from './replica.js';
import type { Checks } from './trial.js';

/** A node runs at most this many queries of a group at a time. */
const RUNNING_QUERIES_MAX = 64;

export const QUERY_CHECKS: Checks = {
  async 'a query does not change the state'(trial) {
    const replica = await trial.replicaAt(trial.half);
    await trial.expectState(replica, trial.half, 'without earlier queries');
    await trial.expectToContinue(replica, trial.half, 'after repeated queries');
  },

  async 'concurrent queries give the same answers as single ones'(trial) {
    const { questions } = trial.workload;
    const replica = await trial.replicaAt(trial.all);
    const answers: Answer[] = [];
    for (let at = 0; at < questions.length; at += RUNNING_QUERIES_MAX)
      answers.push(...(await askTogether(replica, questions.slice(at, at + RUNNING_QUERIES_MAX))));
    trial.expectAnswers(answers, trial.all, 'among concurrent queries');
  },
};

export const PINNED_QUERY_CHECKS: Checks = {
  async 'with pinsQueries, a query does not see later commands'(trial) {
    const replica = await trial.replicaAt(trial.half);
    const [answers] = await Promise.all([
      askTogether(replica, trial.workload.questions),
      trial.apply(replica, trial.half, trial.all, trial.all),
    ]);
    trial.expectAnswers(answers, trial.half, 'in a query that began before a batch');
  },
};

function askTogether(replica: Replica, questions: readonly Uint8Array[]): Promise<Answer[]> {
  return Promise.all(questions.map((question) => replica.ask(question)));
}
