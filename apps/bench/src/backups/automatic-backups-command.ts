import { join } from 'node:path';
import { Direction, freePorts, sleep, startS3Server, TcpProxy, temporaryFolder } from '@flotilla/fleet';
import { fileURLToPath } from 'node:url';
import { elapsedMs } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import type { Row, Table } from '../figures/table.js';
import { Remote } from '../processes/remote.js';
import type { BackupProcess, Bucket } from './backup-member.js';

export const AUTOMATIC_BACKUPS: Measurement = {
  name: 'automatic-backups',
  description: `Backs up three members into SeaweedFS, with encryption. The tenants have random hexadecimal text: one is large, and the
others share the rest equally. The full run has the round trip between members, and to the bucket.`,
  flags: { tenants: '3000', mb: '500', 'large-mb': '200', 'round-trip-ms': '80', runtime: 'node' },
  measure,
};

const PROGRAM = fileURLToPath(new URL('./backups/backup-member.js', import.meta.url));
/** Four rows fill a page, and each tenant has two more pages. */
const BYTES_OF = { row: 1_024, schema: 8_192 };
const LARGE_STEP_ROWS = 16_384;
const ROW = 'hex(randomblob(500))';
/** After its restart, the writer gets its share of the leaders back (ms). */
const SETTLE_MS = 10_000;

const fill = (rows: number): string =>
  `WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < ${rows}) INSERT INTO rows (value) SELECT ${ROW} FROM n`;

async function measure(flags: Flags): Promise<Table> {
  const [count, mb, largeMb] = [flags.number('tenants'), flags.number('mb'), flags.number('large-mb')];
  const [runtime] = flags.choices('runtime', ['node', 'deno']);
  await using folder = await temporaryFolder();
  await using s3 = await startS3Server();
  const ends: (() => PromiseLike<void>)[] = [];
  await using _all = {
    [Symbol.asyncDispose]: async () => void (await Promise.all(ends.map(async (end) => await end()))),
  };
  const [between, toBucket, fromBucket] = [new Direction(), new Direction(), new Direction()];
  const ports = await freePorts(3);
  const proxyTo = async (target: number, there: Direction, back: Direction): Promise<TcpProxy> => {
    const proxy = await TcpProxy.start({ target, there, back });
    ends.push(() => proxy[Symbol.asyncDispose]());
    return proxy;
  };
  const links = await Promise.all(ports.map((port) => proxyTo(port, between, between)));
  const bucketLink = await proxyTo(Number(new URL(s3.url).port), toBucket, fromBucket);
  const setRoundTrip = (roundTripMs: number): void => {
    for (const link of [...links, bucketLink]) link.setSpeed({ roundTripMs, mbit: Infinity });
  };
  const seeds = links.map(({ port }) => `ws://127.0.0.1:${port}`);
  const start = async (place: number, bucket?: Bucket): Promise<Remote<BackupProcess>> => {
    const member = Remote.start<BackupProcess>([PROGRAM], runtime);
    ends.push(() => member.kill());
    const [listen, advertise] = [`ws://127.0.0.1:${ports[place]}`, seeds[place] as string];
    await member.call('start', {
      listen,
      advertise,
      seeds,
      folder: join(folder.path, `${place}`),
      ...(bucket && { bucket }),
    });
    return member;
  };

  const [first, second] = await Promise.all([start(0), start(1), start(2)]);
  const small = Array.from({ length: count - 1 }, (_, number) => `t${number}`);
  await second.call(
    'run',
    small,
    fill(Math.round((((mb - largeMb) * 1e6) / small.length - BYTES_OF.schema) / BYTES_OF.row)),
  );
  const largeRows = Math.round((largeMb * 1e6) / BYTES_OF.row);
  for (let left = largeRows; left > 0; left -= LARGE_STEP_ROWS)
    await second.call('run', ['large'], fill(Math.min(left, LARGE_STEP_ROWS)));
  await first.call('stop');
  const to = s3.url.replace(s3.host, `127.0.0.1:${bucketLink.port}`);
  const bucket = { to, credentials: s3.credentials, encryptionKey: 'a made-up key for the benchmark, and no secret' };
  const writer = await start(0, bucket);
  await sleep(SETTLE_MS);
  const idleBytes = await writer.call('memoryBytes');

  const rowOf = async (run: string, change: () => Promise<unknown>): Promise<Row> => {
    await change();
    // The followers must have got the change.
    await sleep(500);
    const before = between.carriedBytes;
    const { objects, bytes, ms, peakBytes, cpuSeconds } = await writer.call('nextRun');
    return {
      run,
      s: ms / 1_000,
      uploads: objects,
      'uploaded, MB': bytes / 1e6,
      'between members, MB': (between.carriedBytes - before) / 1e6,
      'processor time of the writer, s': cpuSeconds,
      'more memory, MiB': (peakBytes - idleBytes) / 1_048_576,
    };
  };
  const full = await rowOf('the first, full run', async () => setRoundTrip(flags.number('round-trip-ms')));
  setRoundTrip(0);
  await writer.call('nextRun');
  const changed = small.filter((_, at) => at % 100 === 0);
  const rowIds = [1, 3, 5, 7, 9].map((tenth) => Math.floor((tenth * largeRows) / 10));
  const rows = [
    full,
    await rowOf('nothing has changed', async () => undefined),
    await rowOf('a new row in 1 % of the tenants', () => second.call('run', changed, fill(1))),
    await rowOf('five rows have changed in the large tenant', () =>
      second.call('run', ['large'], `UPDATE rows SET value = ${ROW} WHERE id IN (${rowIds.join()})`),
    ),
  ];
  const readBefore = fromBucket.carriedBytes;
  const restoreMs = await elapsedMs(() => second.call('restore', 't1', bucket));
  const readMb = (fromBucket.carriedBytes - readBefore) / 1e6;
  return {
    rows,
    notes: [
      `The full run copied ${(mb / Number(full['s'])).toFixed(1)} MB/s. Reading the packs back comes after that.`,
      `Restoring one small tenant read ${readMb.toFixed(2)} MB from the bucket, and took ${Math.round(restoreMs)} ms.`,
    ],
  };
}
