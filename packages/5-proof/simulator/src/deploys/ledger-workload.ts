import { FlotillaClient } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { delay, type Runtime } from '@flotilla/runtime';
import { violated } from '../invariants/invariant.js';
import type { Workload, WorkloadContext } from '../subjects/subject.js';
import type { LedgerProcess } from './ledger-process.js';
import {
  type Booking,
  CURRENCIES,
  EUROS,
  LAST_VERSION,
  type LedgerRelease,
  LEDGERS,
  type Payment,
  VERSION_ON_EUROS,
  WAYS,
} from './ledger-releases.js';
import { Rollout } from './rollout.js';

/** In virtual ms. */
const TIMES = { timeouts: [2_000, 10_000], patient: 60_000, pauseMax: 400, between: 2_000, poll: 1_000, work: 180_000 };

interface Ledgers {
  of(
    key: string,
    options: { timeoutMs: number },
  ): { pay(payment: Payment): Promise<void>; bookings(): Promise<Booking[]> };
}

interface SentPayment extends Payment {
  outcome: 'stored' | 'definite' | 'unknown';
}

/** A team teaches a typed machine currencies, goes back, tries a new version, and deploys the currencies again. */
export class LedgerWorkload implements Workload {
  readonly undecided: number = 0;
  operations = 0;
  readonly rollout: Rollout<LedgerRelease>;
  readonly #context: WorkloadContext;
  readonly #processes: ReadonlyMap<string, LedgerProcess>;
  readonly #runtime: Runtime;
  readonly #sent: SentPayment[] = [];
  #client: FlotillaClient | undefined;
  #operating: Promise<void> | undefined;
  #isPaused = false;
  #failure: Error | undefined;

  constructor(context: WorkloadContext, processes: ReadonlyMap<string, LedgerProcess>) {
    this.#context = context;
    this.#processes = processes;
    this.#runtime = context.cluster.world.createRuntime();
    this.rollout = new Rollout(context.cluster, processes, EUROS);
  }

  observe(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  async start(): Promise<void> {
    const [{ network, endpoints }, runtime] = [this.#context.cluster, this.#runtime];
    const transports = [network.transport('client', { runtime })];
    this.#client = await FlotillaClient.connect({ endpoints, transports, runtime, connectTimeoutMs: TIMES.patient });
    this.#watch(this.#keepCalling());
    this.#watch((this.#operating = this.#operate()));
  }

  #watch(work: Promise<unknown>): void {
    work.catch((error: unknown) => void (this.#failure ??= error as Error));
  }

  get #ofClient(): Ledgers {
    return this.#client?.machine() as object as Ledgers;
  }

  async #operate(): Promise<void> {
    const { cluster, prng } = this.#context;
    const tryOnOne = async (release: LedgerRelease): Promise<void> => {
      const node = prng.pick([...cluster.nodes.values()]);
      await this.rollout.give(node, release);
      await delay(this.#runtime, TIMES.between);
      await this.rollout.give(node, this.rollout.current);
    };
    await delay(this.#runtime, TIMES.between);
    await tryOnOne(CURRENCIES);
    // A sole member could not go back from a new version.
    if (cluster.endpoints.length > 1) await tryOnOne(VERSION_ON_EUROS);
    for (const release of [CURRENCIES, EUROS, CURRENCIES, LAST_VERSION]) {
      cluster.story.note(`operator: deploys the release "${release.name}"`);
      await this.rollout.roll(release);
      cluster.injected(`release: ${release.name}`);
      await delay(this.#runtime, TIMES.between);
    }
  }

  /** It waits for no call, since those of a process that dies never end. */
  async #keepCalling(): Promise<void> {
    const { cluster, prng } = this.#context;
    for (; !this.#isPaused; await delay(this.#runtime, prng.integer(1, TIMES.pauseMax))) {
      const { name, runtime, state } = prng.pick([...cluster.nodes.values()]);
      const { instances, release } = this.#processes.get(name) ?? {};
      const timeoutMs = prng.pick(TIMES.timeouts);
      if (state !== 'running' || instances === undefined || prng.chance(0.2))
        this.#watch(this.#pay(this.#ofClient, false, timeoutMs));
      else
        runtime?.nextTurn(() =>
          this.#watch(this.#pay(instances as object as Ledgers, release?.hasCurrency === true, timeoutMs)),
        );
    }
  }

  async #pay(ledgers: Ledgers, hasCurrency: boolean, timeoutMs: number): Promise<void> {
    const payment = { id: this.#sent.length + 1, ...(hasCurrency && { currency: 'JPY' }) };
    const sent: SentPayment = { ...payment, outcome: 'unknown' };
    this.#sent.push(sent);
    this.operations++;
    try {
      await ledgers.of(this.#context.prng.pick(LEDGERS), { timeoutMs }).pay(payment);
      sent.outcome = 'stored';
    } catch (error) {
      if (!isFlotillaError(error) || error.code === 'Internal') throw error;
      sent.outcome = error.outcome;
    }
  }

  async stop(): Promise<void> {
    this.#isPaused = true;
    this.rollout.pause();
    await delay(this.#runtime, Math.max(...TIMES.timeouts));
  }

  async probe(): Promise<void> {
    await this.#bookings();
  }

  async #bookings(): Promise<ReadonlyMap<number, readonly Booking[]>> {
    const all = await Promise.all(
      LEDGERS.map((key) => this.#ofClient.of(key, { timeoutMs: TIMES.patient }).bookings()),
    );
    return Map.groupBy(all.flat(), ([id]) => id);
  }

  /** The operator finishes what the faults have left undone. The last release must then run all waiting work. */
  async check(): Promise<void> {
    this.#isPaused = false;
    this.rollout.finish();
    this.#watch(this.#keepCalling());
    await this.#operating;
    await this.stop();
    const until = this.#runtime.now() + TIMES.work;
    let booked = await this.#bookings();
    while ([...booked.values()].some(({ length }) => length < WAYS.length) && this.#runtime.now() < until) {
      await delay(this.#runtime, TIMES.poll);
      booked = await this.#bookings();
    }
    for (const sent of this.#sent) checkPayment(sent, booked.get(sent.id) ?? []);
    this.observe();
  }

  async close(): Promise<void> {
    await this.#client?.close();
  }
}

function checkPayment({ id, currency = 'EUR', outcome }: SentPayment, bookings: readonly Booking[]): void {
  const lost = bookings.find((booking) => booking[2] !== currency);
  if (lost !== undefined) violated('no-argument-lost', `the ${lost[1]} of payment ${id} has dropped its currency`);
  const ways = bookings.map(([, way]) => way);
  const isWhole = ways.length === WAYS.length && WAYS.every((way) => ways.includes(way));
  if (ways.length === 0 ? outcome === 'stored' : !isWhole || outcome === 'definite')
    violated('exactly-once', `payment ${id} has ended as ${outcome}, and was booked by [${ways.join(', ')}]`);
}
