// The crowd has a process of its own, so that its work does not delay the puts that the benchmark times.
import { until } from '@flotilla/fleet';
import { buildIn, THIS_BUILD } from '../applications/builds.js';
import { answerCalls } from '../processes/remote.js';

/** What the benchmark can ask of the crowd. The process fails if a watch ends, or gets too few or too many events. */
export interface Visitors {
  /** Connects one visitor for each token, to the addresses in rotation. @param clone Empty for this build */
  arrive(clone: string, addresses: readonly string[], tokens: readonly string[], prefix: string): Promise<void>;
  /** Resolves when each visitor has got this many events. */
  received(events: number): Promise<void>;
  /** The dials of all visitors so far. */
  dials(): number;
}

const ARRIVING_AT_ONCE = 16;
const RECEIVE_TIMEOUT_MS = 180_000;

const crowd: { events: number }[] = [];
let dials = 0;

function countDial(address: string): string {
  dials++;
  return address;
}

async function countEvents(batches: AsyncIterable<{ readonly events: readonly unknown[] }>): Promise<never> {
  const visitor = { events: 0 };
  crowd.push(visitor);
  for await (const { events } of batches) visitor.events += events.length;
  throw new Error('the watch of a visitor has ended');
}

answerCalls<Visitors>({
  async arrive(clone, addresses, tokens, prefix) {
    const build = clone === '' ? THIS_BUILD : await buildIn(clone);
    const queue = tokens.entries();
    const connectInTurn = async (): Promise<void> => {
      for (const [number, token] of queue) {
        const client = await build.connect([addresses[number % addresses.length] ?? ''], countDial, token);
        const watch = client.watch({ prefix });
        await watch.started;
        void countEvents(watch);
      }
    };
    await Promise.all(Array.from({ length: ARRIVING_AT_ONCE }, connectInTurn));
  },
  async received(events) {
    const isLevel = (): boolean => crowd.every((visitor) => visitor.events === events);
    await until(`each visitor has ${events} events`, isLevel, { timeoutMs: RECEIVE_TIMEOUT_MS, everyMs: 5 });
  },
  dials: () => dials,
});
