import { mkdtemp, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { medianOf, runLoad } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import type { Table } from '../figures/table.js';
import { Remote } from '../processes/remote.js';
import { MESSAGE, onMessages, type RelayNode } from './relay-node.js';
import { type Run, run, startEtcd, startFlotilla, type Store, warmUp } from './stores.js';

export const CEILING: Measurement = {
  name: 'ceiling',
  description: `Measures the puts of one client with three Node processes that only relay and write bytes, in turns with Flotilla and
etcd. This shows how much of a put is the cost of the machine and of Node.`,
  flags: { seconds: '1', runs: '7', 'warm-up': '30' },
  measure,
};

const PROGRAM = fileURLToPath(new URL('./puts/relay.js', import.meta.url));

async function measure(flags: Flags): Promise<Table> {
  const [seconds, turns, warmUpSeconds] = [flags.number('seconds'), flags.number('runs'), flags.number('warm-up')];
  const peer = await startEtcd(MESSAGE.length);
  await using etcd = peer.isMeasured ? peer : undefined;
  await using flotilla = await startFlotilla(MESSAGE.length);
  await using pooled = await startRelay(false);
  await using blocking = await startRelay(true);
  const stores = { etcd, Flotilla: flotilla, 'relay, thread pool': pooled, 'relay, blocking writes': blocking };
  const sides = Object.entries(stores).map(([system, store]) => ({ system, store, runs: [] as Run[] }));
  await warmUp([etcd, flotilla], warmUpSeconds);
  await warmUp([pooled, blocking], warmUpSeconds / 5);
  for (let turn = 0; turn < turns; turn++) {
    for (const { store, runs } of sides) if (store !== undefined) runs.push(await run(store, 'put', 1, seconds));
  }
  const theirs = sides[0]?.runs ?? [];
  const rows = sides.map(({ system, runs }) => ({
    system,
    'puts per s': medianOf(runs, 'perSecond'),
    ratio: medianOf(runs, 'perSecond') / medianOf(theirs, 'perSecond'),
    'CPU µs': medianOf(runs, 'cpu'),
    'CPU ratio': medianOf(runs, 'cpu') / medianOf(theirs, 'cpu'),
  }));
  return { rows, notes: peer.isMeasured ? [] : [`etcd was not measured: ${peer.reason}`] };
}

/** Its load is always the puts of one client. */
async function startRelay(isBlocking: boolean): Promise<Store> {
  const folder = await mkdtemp(join(tmpdir(), 'flotilla-bench-'));
  const nodes: Remote<RelayNode>[] = [];
  const start = (followers: readonly number[]): Promise<number> => {
    const node = new Remote<RelayNode>([PROGRAM]);
    return node.call('start', join(folder, String(nodes.push(node))), isBlocking, followers);
  };
  const leader = await start([await start([]), await start([])]);
  let answered: (() => void) | undefined;
  const socket = onMessages(connect(leader, '127.0.0.1'), () => answered?.());
  const put = (): Promise<void> =>
    new Promise((resolve) => {
      answered = resolve;
      socket.write(MESSAGE);
    });
  return {
    isMeasured: true,
    load: (_operation, _clients, seconds) => runLoad(1, delay(1_000 * seconds), put),
    cpuSeconds: async () => (await Promise.all(nodes.map((node) => node.call('cpuSeconds')))).reduce((a, b) => a + b),
    [Symbol.asyncDispose]: async () => {
      socket.destroy();
      await Promise.all(nodes.map((node) => node.end('SIGKILL')));
      await rm(folder, { recursive: true, force: true });
    },
  };
}
