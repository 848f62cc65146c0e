import { type FlotillaClient, groupsOf, type NodeAnswer, type VshardReport } from '@flotilla/client/internal';
import { toFlotillaError } from '@flotilla/errors/internal';
import { tenantTotals, withoutRemoved } from '@flotilla/node/internal/health';
import { delay, type Runtime } from '@flotilla/runtime';

const COUNTER_SPAN = 2 ** 32;

/** A vShard in `flotilla vshards`. */
export interface VshardFigure {
  readonly vshard: number;
  readonly group: number;
  readonly leader: number | null;
  /** Reads and writes of its keys, at all nodes. */
  readonly requestsPerSecond: number;
  /** Null if no replica told its size. */
  readonly keys: number | null;
  /** In memory. */
  readonly bytes: number | null;
  /** The size of the files of its tenants. Null if no replica told it. */
  readonly fileBytes: number | null;
}

/** All vShards, ascending, and the servers that the figures lack. */
export interface VshardFigures {
  readonly vshards: readonly VshardFigure[];
  readonly missing: readonly { readonly server: string; readonly reason: string }[];
}

/** Measures requests over `intervalMs`. Sizes come afterwards, from one replica of each group. Needs no leader. */
export async function vshardFigures(
  client: Pick<FlotillaClient, 'admin' | 'layout'>,
  runtime: Runtime,
  intervalMs: number,
): Promise<VshardFigures> {
  const { admin } = client;
  const answers = withoutRemoved(await admin.statuses());
  const missing = new Map(answers.flatMap((one) => (one.reachable ? [] : [[one.endpoint, one.error.message]])));
  const groups = groupsOf(answers).filter(({ vshardCount }) => vshardCount > 0);
  const owners = client.layout.vshards;
  const rates = owners.map(() => 0);
  const counted: Extract<NodeAnswer, { readonly reachable: true }>[] = [];
  const eachServer = async (
    servers: typeof counted,
    ask: (server: (typeof counted)[number]) => Promise<void>,
  ): Promise<void> => {
    await Promise.all(
      servers.map((server) => ask(server).catch((error: unknown) => missing.set(server.endpoint, reasonOf(error)))),
    );
  };
  await eachServer(
    answers.filter((answer) => answer.reachable),
    async (server) => {
      const before = new Map((await admin.vshards(server.endpoint)).map(({ vshard, requests }) => [vshard, requests]));
      const startMs = runtime.now();
      await delay(runtime, intervalMs);
      const after = await admin.vshards(server.endpoint);
      const seconds = (runtime.now() - startMs) / 1_000;
      for (const { vshard, requests } of after) {
        rates[vshard] = (rates[vshard] ?? 0) + increase(before.get(vshard) ?? 0, requests) / seconds;
      }
      counted.push(server);
    },
  );
  const withoutFileSizes = new Set<number>();
  await eachServer(counted, async ({ endpoint, report }) => {
    if (tenantTotals([report]) === undefined) return;
    if ((await admin.stores(endpoint)).some(({ fileBytes }) => fileBytes === undefined))
      withoutFileSizes.add(report.id);
  });
  const sources = Map.groupBy(groups, ({ replicas }) => {
    const usable = replicas.filter(({ node }) => counted.some(({ report }) => report.id === node));
    const rank = (node: number): number => Number(withoutFileSizes.has(node));
    return usable.toSorted((a, b) => rank(a.node) - rank(b.node) || b.appliedIndex - a.appliedIndex)[0]?.node;
  });
  const sizes = new Map<number, VshardReport>();
  /** The sizes of a vShard that has no data, by group. */
  const measured = new Map<number, Pick<VshardFigure, 'keys' | 'bytes' | 'fileBytes'>>();
  await eachServer(counted, async ({ endpoint, report }) => {
    for (const { group } of sources.get(report.id) ?? []) {
      for (const size of await admin.vshards(endpoint, { groups: [group] }))
        if (size.keys > 0) sizes.set(size.vshard, size);
      measured.set(group, { keys: 0, bytes: 0, fileBytes: withoutFileSizes.has(report.id) ? null : 0 });
    }
  });
  const leaders = new Map(groups.map(({ group, leader }) => [group, leader]));
  const vshards = owners.map((group, vshard): VshardFigure => {
    const { keys = null, bytes = null, fileBytes = null } = { ...measured.get(group), ...sizes.get(vshard) };
    const requestsPerSecond = Number((rates[vshard] ?? 0).toFixed(1));
    return { vshard, group, leader: leaders.get(group) ?? null, requestsPerSecond, keys, bytes, fileBytes };
  });
  return { vshards, missing: [...missing].map(([server, reason]) => ({ server, reason })) };
}

/** A counter falls if it wraps, which it does from a high value, or if its node was restarted. */
function increase(before: number, after: number): number {
  if (after >= before) return after - before;
  return before > COUNTER_SPAN / 2 ? after + COUNTER_SPAN - before : after;
}

function reasonOf(error: unknown): string {
  return toFlotillaError(error).message;
}
