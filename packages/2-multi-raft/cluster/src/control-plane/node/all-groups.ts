import { limitExceeded, notReady } from '@flotilla/errors/internal';
import { groupOfVshard, VSHARD_COUNT } from '@flotilla/routing';
import { abortedByCaller } from '../../host/errors.js';
import { checkedCopy, checkWait, TIMED } from '../../host/options/argument-checks.js';
import type { CallOptions, Retries } from '../../host/session/retries.js';
import type { QueryEntry } from '../../host/state-machine.js';
import { retriesIn } from './key-calls.js';
import type { NodeLifecycle } from './node-lifecycle.js';
import { type PageAnswer, PageRequests, type QueryTask, QUESTION_BYTES_MAX } from './page-requests.js';
import { requireLevel } from './require-level.js';

/** The cluster level from which every member answers requests for pages. */
const QUERY_ALL_LEVEL = 12;
/** The pages that one loop has asked for or holds. */
const PAGES_AT_ONCE = 4;

/** Runs one step of a loop as a call of the program that owns the node. */
export type RunCall = <T>(call: () => Promise<T>) => Promise<T>;

/**
 * Queries over all groups. A loop keeps its place by vShard and not by group: a split divides a task, and both parts
 * keep the cursor. A move or an election changes only which node is asked.
 *
 * It is not a part of `ClusterNode`, so that browsers do not load it. Each member of the cluster needs one.
 */
export class AllGroups {
  readonly #node: NodeLifecycle;
  readonly #pages: PageRequests;
  readonly #retries: Retries;
  readonly #run: RunCall;

  constructor(node: NodeLifecycle, run: RunCall) {
    this.#node = node;
    this.#pages = new PageRequests(this.#node);
    this.#retries = retriesIn(this.#node);
    this.#run = run;
  }

  /** Each loop over the result asks anew. @throws InvalidArgument, LimitExceeded */
  query(question: Uint8Array, options: CallOptions = {}): AsyncIterable<QueryEntry> {
    const own = checkedCopy('question', question);
    checkWait(options, TIMED);
    if (own.length > QUESTION_BYTES_MAX) {
      const message = `the question has ${own.length} bytes, and ${QUESTION_BYTES_MAX} are allowed`;
      throw limitExceeded('bytes of a question', QUESTION_BYTES_MAX, own.length, message);
    }
    return { [Symbol.asyncIterator]: () => this.#entries(own, options) };
  }

  async *#entries(question: Uint8Array, options: CallOptions): AsyncGenerator<QueryEntry, void, undefined> {
    const ended = new AbortController();
    const signal = AbortSignal.any(options.signal === undefined ? [ended.signal] : [ended.signal, options.signal]);
    const step = <T>(attempt: (signal: AbortSignal) => Promise<T>): Promise<T> =>
      this.#run(() => this.#retries.run('queryAll', { ...options, signal }, (_, given) => attempt(given)));
    const asked: { readonly task: QueryTask; readonly answer: Promise<PageAnswer> }[] = [];
    try {
      const tasks = await step(async () => this.#firstTasks());
      for (;;) {
        for (const task of tasks.splice(0, PAGES_AT_ONCE - asked.length)) {
          const answer = step(async (given) => this.#pages.send(task, question, given));
          // The loop gets a failure when it reaches this page, unless it has ended by then.
          answer.catch(() => undefined);
          asked.push({ task, answer });
        }
        const next = asked.shift();
        if (next === undefined) return;
        const answer = await next.answer;
        tasks.unshift(...tasksAfter(next.task, answer));
        for (const entry of answer.kind === 'page' ? answer.entries : []) {
          if (signal.aborted) throw abortedByCaller('queryAll', signal);
          yield entry;
        }
      }
    } finally {
      ended.abort();
    }
  }

  /** The routing may be stale. A group then names the splits that it lacks. */
  #firstTasks(): QueryTask[] {
    // It refuses before the first entry, so that the outcome does not depend on which members lead.
    requireLevel(this.#node, 'queryAll', QUERY_ALL_LEVEL);
    const { routing } = this.#node.view.state;
    const byGroup = Map.groupBy(Array(VSHARD_COUNT).keys(), (vshard) => groupOfVshard(routing, vshard));
    return Array.from(byGroup, ([group, vshards]) => {
      if (group === undefined) throw notReady(`vShard ${vshards[0]} belongs to no group that this node knows of`);
      return { group, vshards, after: undefined };
    });
  }
}

function tasksAfter(task: QueryTask, answer: PageAnswer): QueryTask[] {
  if (answer.kind === 'page') return answer.cursor === undefined ? [] : [{ ...task, after: answer.cursor }];
  const left = new Set(answer.vshards);
  const byGroup = Map.groupBy(task.vshards, (vshard) => (left.has(vshard) ? answer.child : task.group));
  return Array.from(byGroup, ([group, vshards]) => ({ group, vshards, after: task.after }));
}
