import { toHex, utf8Encode } from '@flotilla/bytes/internal';
import { type ClientOptions, FlotillaClient } from '@flotilla/client';
import type { KvNodeOptions } from '@flotilla/kv/endpoint';
import { DEFAULT_SUBJECT_LIMITS, type Grant, type VerifiedToken } from '@flotilla/protocol/internal';
import { groupOfVshard, vshardOfKey } from '@flotilla/routing';
import { delay, type Runtime } from '@flotilla/runtime';
import type { Transport } from '@flotilla/transport';
import { KvWorld, type KvWorldNode } from '../../kv/test/kv-world.js';
import { type Gateway, startGateway } from '../src/index.js';

const FRONT = 'mem://front:1';
const EVERYTHING: Grant[] = [{ keyspace: 0, prefix: '', allow: ['read', 'write', 'lock'] }];

/** A client behind one address. */
export interface Visitor {
  readonly db: FlotillaClient;
  /** Its name on the network. */
  readonly host: string;
  /** All addresses that it has dialled. */
  readonly dialled: string[];
}

/** Five servers with gateways and three replicas of each group, in virtual time. Tokens are known by a table. */
export class OneAddress extends KvWorld {
  readonly runtime: Runtime = this.virtual.createRuntime();
  readonly gateways: Map<KvWorldNode, Gateway> = new Map();
  readonly warnings: object[] = [];
  readonly #tokens: VerifiedToken[] = [];

  static async run(
    body: (world: OneAddress) => Promise<void>,
    options: Partial<KvNodeOptions> = {},
    numGroups: number = 4,
  ): Promise<void> {
    const world = new OneAddress({
      config: { numGroups, replicationFactor: 3, rebalanceIntervalMs: 0 },
      nodeOptions: () => options,
    });
    const nodes = ['n1', 'n2', 'n3', 'n4', 'n5'].map((name) => world.node(name));
    for (const node of nodes) await node.start({ seeds: nodes.map(({ address }) => address) });
    await world.until(() => world.settled(3));
    for (const node of nodes) world.#addGateway(node);
    await world.settle(body(world), 300_000);
  }

  #addGateway(server: KvWorldNode): void {
    const { node, endpoint, runtime, name } = server;
    const log = (event: string, fields: object) => void this.warnings.push({ event, ...fields });
    const transports = this.network.transportsOf(name);
    this.gateways.set(server, startGateway({ node, endpoint, runtime, transports, log }));
    endpoint.attach({
      tokens: {
        verify: async (text) => this.#tokens[Number(text.split('.')[1])]!,
        revocation: () => undefined,
      },
    });
  }

  sign(subject: string, grants: Grant[] = EVERYTHING, ttlMs: number = 600_000): string {
    const now = this.runtime.wallClock();
    const owner = toHex(utf8Encode(subject.padEnd(16)));
    const times = { issuedAtMs: now, expiresAtMs: now + ttlMs };
    return `a.${this.#tokens.push({ subject, owner, keyId: 'k', grants, ...times, limits: DEFAULT_SUBJECT_LIMITS }) - 1}.c`;
  }

  /**
   * Connects through an address that leads to these servers in turn. Dials of other addresses hang, unless `reaches`
   * says so.
   */
  async visit(
    behind: readonly KvWorldNode[],
    options: Partial<ClientOptions> = {},
    reaches: () => boolean = () => false,
  ): Promise<Visitor> {
    const host = this.nextClientName();
    const inner = this.network.transport(host, { runtime: this.runtime });
    const dialled: string[] = [];
    let turn = 0;
    const dial: Transport['dial'] = async (address, how) => {
      dialled.push(address);
      if (address === FRONT) return inner.dial(behind[turn++ % behind.length]!.address, how);
      if (reaches()) return inner.dial(address, how);
      await delay(this.runtime, 5_000, how.signal);
      return inner.dial('mem://nowhere:1', how);
    };
    const transports = [{ schemes: inner.schemes, dial } as Transport];
    const db = await FlotillaClient.connect({ endpoints: [FRONT], runtime: this.runtime, transports, ...options });
    return { db, host, dialled };
  }

  /** The group of a key, and a server that has no replica of it. */
  farFrom(key: string): { group: number; server: KvWorldNode } {
    const group = groupOfVshard(this.all[0]!.node.routing(), vshardOfKey(utf8Encode(key)))!;
    return { group, server: this.all.find(({ groups }) => groups.machine(group) === undefined)! };
  }

  /** The watches that all servers have open. */
  get watches(): number {
    return this.running.reduce((sum, { endpoint }) => sum + endpoint.stats.watches, 0);
  }

  pass(ms: number): Promise<void> {
    return delay(this.runtime, ms);
  }
}

/** The values that a watch delivers, and then the code that ends it. */
export async function valuesOf(watch: ReturnType<FlotillaClient['watch']>): Promise<string[]> {
  const seen: string[] = [];
  const read = async () => {
    for await (const { kv } of watch.events()) seen.push(kv.text());
  };
  read().catch((error) => seen.push(error.code));
  await watch.started;
  return seen;
}
