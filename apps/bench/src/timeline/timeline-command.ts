import { setTimeout as delay } from 'node:timers/promises';
import { median } from '../core/median.js';
import { medianOf, runLoad } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import { cellText, type Table } from '../figures/table.js';
import { LocalServers } from '../processes/local-servers.js';
import { putSteps } from './put-steps.js';
import { type IoEvent, machineMicros, recordIo } from './record-io.js';

export const TIMELINE: Measurement = {
  name: 'timeline',
  description: `Shows where one put spends its time: in the client, the leader, the followers and their disks. The steps of the
network include the wait of the receiving process for a processor.`,
  flags: { seconds: '1', 'warm-up-seconds': '6' },
  measure,
};

const VALUE = new Uint8Array(256);

async function measure(flags: Flags): Promise<Table> {
  const [seconds, warmUp] = [flags.number('seconds'), flags.number('warm-up-seconds')];
  await using servers = await LocalServers.start();
  await using client = await servers.connect();
  const put = () => client.put('key', VALUE);
  await runLoad(1, delay(1_000 * warmUp), put);
  const leader = await servers.leaderOf((await put()).group, client);
  const recordings = Promise.all([
    recordIo(seconds),
    ...servers.processes.map((each) => each.call('recordIo', seconds)),
  ]);
  const spans: { readonly begin: number; readonly end: number }[] = [];
  const { p50 } = await runLoad(1, delay(1_000 * seconds), async () => {
    const begin = machineMicros();
    await put();
    spans.push({ begin, end: machineMicros() });
  });
  const [own, ...others] = await recordings;
  const puts = spans.map(({ begin, end }) => {
    const during = (events: readonly IoEvent[] = []) => events.filter(({ at }) => at >= begin && at <= end);
    const followers = others.toSpliced(leader, 1).map(during);
    return putSteps({ begin, end, client: during(own), leader: during(others[leader]), followers }, VALUE.length);
  });
  const whole = puts.filter((steps) => steps.length > 0);
  const rows = (whole[0] ?? []).map(({ step }, at) => {
    const all = whole.flatMap((steps) => steps[at] ?? []);
    return { step, 'begins at µs': medianOf(all, 'from'), 'takes µs': median(all.map(({ from, to }) => to - from)) };
  });
  const perPut = (kind: IoEvent['kind']): string =>
    cellText(others.flat().filter((event) => event.kind === kind).length / spans.length);
  const notes = [
    `Medians of the ${cellText(whole.length)} of ${cellText(spans.length)} puts whose steps were all seen. The median put took ${cellText(1_000 * p50)} µs.`,
    `Per put, the three servers read from a socket ${perPut('received')} times and wrote to a disk ${perPut('write')} times.`,
  ];
  return { rows, notes };
}
