import { FlotillaClient } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { type AnyMachine, machinesByName, storesOfMachines } from '@flotilla/machine/internal';
import { delay } from '@flotilla/runtime';
import type { Prng } from '@flotilla/runtime/virtual';
import { violated } from '../invariants/invariant.js';
import { kvApplicationWith } from '../world/application.js';
import { BusyFollower, POST, SLOW_LINK_MS } from './busy-follower.js';
import { kvSubject } from './kv-subject.js';
import { BROKEN_INDEX, CUSTOMERS, DEPLOYS, machineWith } from './search-deploys.js';
import { SearchModel } from './search-model.js';
import { type Orders, type SearchCounts, Searcher } from './searcher.js';
import type { Subject, Workload, WorkloadContext } from './subject.js';

/** Most orders are idle at any time, so an index lacks them until it is built. */
const ORDERS_PER_WRITER = 12;
/** How long one deploy is the current one (virtual ms). A member gets it whenever a fault restarts that member. */
const DEPLOY_MS = 7_000;
const PROBE_TIMEOUT_MS = 60_000;
/** The client with a slow link. */
const PAGE = 'page';
const INDEXES = ['byCustomer', 'added'];

/** Orders with indexes, which clients change and search while deploys add, break, change and remove an index. */
export function searchSubject(counts: SearchCounts = { answered: 0, refused: 0, followed: 0 }): Subject {
  const variants = DEPLOYS.map(machineWith);
  const deploy = { current: (): number => 0 };
  return {
    ...kvSubject,
    raisesLevelAtOnce: true,
    application: {
      open(life) {
        const machines = machinesByName({ machines: { default: variants[deploy.current()], post: POST } });
        return kvApplicationWith(() => storesOfMachines(machines).groups).open(life);
      },
    },
    workload: (context) => new SearchWorkload(context, deploy, counts),
  };
}

class SearchWorkload implements Workload {
  operations = 0;
  readonly undecided = 0;
  readonly #context: WorkloadContext;
  readonly #deploy: { current: () => number };
  readonly #counts: SearchCounts;
  readonly #model = new SearchModel();
  readonly #clients: FlotillaClient[] = [];
  readonly #searchers: Searcher[] = [];
  readonly #ended = new AbortController();
  readonly #loops: Promise<void>[] = [];
  #busy: BusyFollower | undefined;
  #isStopped = false;
  #failure: Error | undefined;

  constructor(context: WorkloadContext, deploy: { current: () => number }, counts: SearchCounts) {
    this.#context = context;
    this.#deploy = deploy;
    this.#counts = counts;
  }

  observe(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  async start(): Promise<void> {
    const { cluster, plan, prng } = this.#context;
    const { director } = cluster;
    const begunAt = director.now();
    this.#deploy.current = () => Math.ceil((director.now() - begunAt) / DEPLOY_MS) % DEPLOYS.length;
    for (let number = 1; number <= plan.clients; number++) {
      const orders = (await this.#connect(`client${number}`)).machine<AnyMachine>();
      this.#repeat(prng.fork(`writer ${number}`), 1, (own) =>
        this.#write(orders, `${number}-${own.integer(0, ORDERS_PER_WRITER)}`, own),
      );
      const searcher = new Searcher(orders, this.#model, this.#counts);
      this.#searchers.push(searcher);
      this.#repeat(prng.fork(`reader ${number}`), 4, async (own) => {
        await searcher.search(own.pick(INDEXES), own, 500);
      });
      for (const index of INDEXES) {
        const following = searcher.follow(
          index,
          prng.fork(`follower ${number} ${index}`),
          director,
          this.#ended.signal,
        );
        following.catch((error: unknown) => void (this.#failure ??= error as Error));
      }
    }
    const busy = (this.#busy = new BusyFollower(director, await this.#connect(PAGE)));
    this.#slowDownPage();
    for (const running of [busy.write(this.#clients[0] as FlotillaClient, this.#ended.signal), busy.follow()])
      running.catch((error: unknown) => void (this.#failure ??= error as Error));
  }

  async #connect(name: string): Promise<FlotillaClient> {
    const { world, network, endpoints } = this.#context.cluster;
    const runtime = world.createRuntime();
    const transports = [network.transport(name, { runtime })];
    const client = await FlotillaClient.connect({ endpoints, transports, runtime, connectTimeoutMs: PROBE_TIMEOUT_MS });
    this.#clients.push(client);
    return client;
  }

  /** The end of a fault may undo it. */
  #slowDownPage(): void {
    const { network, nodes } = this.#context.cluster;
    for (const node of nodes.keys()) {
      network.setLatency(SLOW_LINK_MS, PAGE, node);
      network.setLatency(SLOW_LINK_MS, node, PAGE);
    }
  }

  #repeat(prng: Prng, pauses: number, step: (prng: Prng) => Promise<void>): void {
    const { cluster, plan } = this.#context;
    const loop = async (): Promise<void> => {
      while (!this.#isStopped) {
        await delay(cluster.director, prng.integer(1, 2 * pauses * plan.pauseMs));
        this.operations++;
        await step(prng);
      }
    };
    this.#loops.push(loop().catch((error: unknown) => void (this.#failure ??= error as Error)));
  }

  async #write(orders: Orders, key: string, prng: Prng): Promise<void> {
    const order =
      prng.integer(0, 10) === 0 ? undefined : { customer: prng.pick(CUSTOMERS), cents: prng.integer(0, 100) };
    const ended = this.#model.beginWrite(key, order);
    try {
      await (order === undefined ? orders.remove(key) : orders.of(key)['set']?.(order as never));
      ended('applied');
    } catch (error) {
      if (error instanceof Error && error.name === BROKEN_INDEX) return ended('definite');
      if (!isFlotillaError(error) || error.code === 'Internal') throw error;
      ended(error.outcome);
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
    this.#deploy.current = () => DEPLOYS.length - 1;
  }

  /** Once the last deploy has reached all members, each index must answer, and each followed search must catch up. */
  async probe(): Promise<void> {
    const { cluster, prng } = this.#context;
    for (const node of cluster.nodes.values()) {
      if (node.runtime === undefined) continue;
      await node.stop();
      await node.start();
    }
    const until = async (fault: string, isRight: () => Promise<boolean>): Promise<void> => {
      for (const deadline = cluster.director.now() + PROBE_TIMEOUT_MS; !(await isRight());) {
        if (cluster.director.now() > deadline) violated('search', fault);
        await delay(cluster.director, 100);
      }
    };
    for (const searcher of this.#searchers) {
      for (const index of INDEXES) {
        await until(`the index ${index} is never built`, () => searcher.search(index, prng, 10_000));
        await until(`a followed search in ${index} stays behind`, () => searcher.isFollowerCurrent(index));
      }
    }
    this.#slowDownPage();
    await this.#busy?.checkFreshness();
  }

  check(): void {
    this.observe();
  }

  async close(): Promise<void> {
    this.#deploy.current = () => 0;
    this.#ended.abort();
    await Promise.all(this.#clients.map((client) => client.close()));
  }
}
