import { importStampOf } from '@flotilla/kv/internal';
import type { QueryRequest } from '@flotilla/kv/internal/endpoint';
import type { Steps } from '@flotilla/machine-format/internal';
import { type Batch, IMPORTED_SUFFIX } from '@flotilla/protocol/internal';
import { BoundedCache, type Runtime } from '@flotilla/runtime/internal';
import type { InstanceAddress } from '../instance/instance-address.js';
import type { Leadership } from '../leader/leadership.js';
import { digestOf, type Run } from './followed-results.js';
import { LongPolls, type Round } from './long-polls.js';
import type { MemberCode } from './member-code.js';
import { isStillFound, type Queries } from './queries.js';

/** The results that a round keeps for further followers. */
const SHARED_BYTES_MAX = 16 * 1_048_576;

interface FollowedParts {
  readonly runtime: Runtime;
  readonly leadership: Leadership;
  readonly members: MemberCode;
  readonly queries: Queries;
}

/** Runs the followed queries of typed machines. */
export class FollowedQueries {
  readonly polls: LongPolls;
  readonly #parts: FollowedParts;

  constructor(parts: FollowedParts) {
    this.#parts = parts;
    this.polls = new LongPolls(parts.runtime, {
      leads: (group) => parts.leadership.leads(group),
      stateOf: (request, address) => this.#stateOf(request, address),
      runRound: (address, begin, skip) => parts.queries.enqueue(address, this.#round(begin), skip),
    });
  }

  /** @throws {FlotillaError} LimitExceeded */
  answer(request: QueryRequest, address: InstanceAddress, batch: Batch): void {
    this.polls.admit(batch);
    // A poll for an instance outside the search would tell its token when that changes.
    if (batch.seen === undefined || (batch.within !== undefined && !isStillFound(request.store(), address, batch)))
      return this.#parts.queries.enqueue(address, this.#answerNow(request, address, batch), request.fail);
    this.polls.add(request, address, batch);
  }

  *#round(begin: () => Round): Steps {
    const [{ runtime }, round] = [this.#parts, begin()];
    const shared = new BoundedCache<string, Run>(SHARED_BYTES_MAX, (_, { reply }) => reply.length);
    let costMs = 0;
    for (const poll of round.polls) {
      const { request, batch, question } = poll;
      const begun = runtime.now();
      if (!round.needsRun(poll)) continue;
      try {
        const run = shared.get(question) ?? (yield* this.#run(request, round.address, batch));
        if (run.isForAll) shared.set(question, run);
        costMs += round.settle(poll, run);
      } catch (error) {
        round.fail(poll, error);
      }
      costMs += runtime.now() - begun;
      yield;
    }
    round.end(costMs);
  }

  *#answerNow(request: QueryRequest, address: InstanceAddress, batch: Batch): Steps {
    this.polls.answerNow(request, address, batch, yield* this.#run(request, address, batch));
  }

  *#run(request: QueryRequest, address: InstanceAddress, { version, within, calls, caller }: Batch): Steps<Run> {
    const stamp = this.polls.stampOf(request, address);
    let isForAll = true;
    const reply = yield* this.#parts.queries.replyTo(request, address, {
      version,
      within,
      calls,
      get caller() {
        isForAll = false;
        return caller;
      },
    });
    return { stamp, reply, digest: digestOf(reply), isForAll, deltas: new Map() };
  }

  /** It also differs in another version of the machine. */
  #stateOf(request: QueryRequest, { key, stored, machine }: InstanceAddress): string {
    const store = request.store();
    const revision = store.latest(stored)?.mod ?? 0;
    // The parts of an import follow its head.
    const isReplaced = (store.latest(stored + IMPORTED_SUFFIX)?.mod ?? -1) >= revision;
    const state = isReplaced ? `${revision}-${importStampOf(store, key).revision}` : revision;
    return `${state}.${this.#parts.members.choice(machine).version}`;
  }
}
