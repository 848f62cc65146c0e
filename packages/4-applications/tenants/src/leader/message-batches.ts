import { isFlotillaError } from '@flotilla/errors';
import type { TenantQueue } from '@flotilla/machine/internal';
import type { Steps } from '@flotilla/machine-format/internal';
import { BoundedCache } from '@flotilla/runtime/internal';

type Messages = Parameters<TenantQueue['deliver']>[0];
type MessagesRun = Awaited<ReturnType<TenantQueue['deliver']>>;

/** A batch is no larger than the offer of one sender may be, so its receipts and timers fit into one entry. */
const BATCH_MAX = { messages: 64, argumentBytes: 32 * 1_024 };
/** So many messages are remembered to have failed in a batch. */
const FAILED_IDS_MAX = 4_096;

/** The messages of one sender, which wait for their turn. */
interface Delivery {
  readonly messages: Messages;
  readonly beforeLog: () => Steps;
  readonly resolve: (run: MessagesRun) => void;
  readonly fail: (error: unknown) => void;
}

/** Calls the function in the tenant's next turn, with a way to run messages in one entry. */
export type InTurn = (work: (run: TenantQueue['deliver']) => Promise<void>) => void;

/**
 * Puts the messages of several senders into one entry. Otherwise a tenant would take one sender for each round trip.
 * Each sender has one delivery at a time, so its messages keep their order.
 */
export class MessageBatches {
  /** By tenant. */
  readonly #waiting = new Map<string, Delivery[]>();
  /** Each runs without other senders the next time, so that one message cannot keep failing those of the others. */
  readonly #failedIds = new BoundedCache<string, true>(FAILED_IDS_MAX);

  deliver(tenant: string, inTurn: InTurn, messages: Messages, beforeLog: () => Steps): Promise<MessagesRun> {
    return new Promise((resolve, fail) => {
      const delivery = { messages, beforeLog, resolve, fail };
      const known = this.#waiting.get(tenant);
      if (known !== undefined) return void known.push(delivery);
      const waiting = [delivery];
      const work: Parameters<InTurn>[0] = async (run) => {
        await this.#runBatch(waiting, run);
        if (waiting.length > 0) inTurn(work);
        else this.#waiting.delete(tenant);
      };
      this.#waiting.set(tenant, waiting);
      inTurn(work);
    });
  }

  /** Ends at least the first delivery, and leaves those of which no message has run. Never rejects. */
  async #runBatch(waiting: Delivery[], run: TenantQueue['deliver']): Promise<void> {
    const batch = waiting.splice(0, this.#sizeOfBatch(waiting));
    try {
      const { refusals, thrown, wait } = await run(
        batch.flatMap(({ messages }) => messages),
        () => checkAll(batch),
      );
      let done = 0;
      for (const [at, { messages, resolve }] of batch.entries()) {
        const own = refusals.slice(done, (done += messages.length));
        if (own.length === 0 && wait === undefined && at > 0) return void waiting.unshift(...batch.slice(at));
        const ownThrown = new Map([...thrown].filter(([item]) => messages.some((each) => each.item === item)));
        const isCut = own.length < messages.length;
        resolve({ refusals: own, thrown: ownThrown, wait: isCut ? wait : undefined });
        if (isCut) return void waiting.unshift(...batch.slice(at + 1));
      }
    } catch (error) {
      const isElection = isFlotillaError(error, 'NotLeader') || isFlotillaError(error, 'ProposalOutcomeUnknown');
      // The entry may have applied. So no message may run again before its sender has looked for its receipt.
      for (const { messages, fail } of batch) {
        if (batch.length > 1 && !isElection) this.#failedIds.set(messages[0]?.item.id ?? '', true);
        fail(error);
      }
    }
  }

  #sizeOfBatch(waiting: readonly Delivery[]): number {
    let [count, bytes] = [0, 0];
    for (const [at, { messages }] of waiting.entries()) {
      count += messages.length;
      for (const { call } of messages) bytes += call.args.length;
      const hasFailed = this.#failedIds.get(messages[0]?.item.id ?? '') === true;
      if (hasFailed || count > BATCH_MAX.messages || bytes > BATCH_MAX.argumentBytes) return Math.max(1, at);
    }
    return waiting.length;
  }
}

/** The term may change during any step. So the checks of all senders must pass once without a step. */
function* checkAll(batch: readonly Delivery[]): Steps {
  for (;;) {
    const steps = batch.flatMap(({ beforeLog }) => {
      const first = beforeLog().next();
      return first.done === true ? [] : [first.value];
    });
    if (steps.length === 0) return;
    yield Promise.all(steps).then(() => undefined);
  }
}
