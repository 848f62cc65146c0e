import { AutomaticBackups, type BackupTools, type ObjectStore } from '@flotilla/backups/internal';
import { concat } from '@flotilla/bytes';
import { FlotillaClient, pause } from '@flotilla/client/internal';
import { isFlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import type { Prng } from '@flotilla/runtime/virtual';
import type { OwnPages } from '@flotilla/tenants/internal';
import { sha256 } from '@noble/hashes/sha2.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';

/** Compression in other threads would make a run depend on real time. Like Brotli, this adds a byte to nothing. */
export const PLAIN_TOOLS: BackupTools = {
  sha256,
  compress: async (plain) => concat([Uint8Array.of(0), plain]),
  decompress: async (packed) => packed.subarray(1),
  cipherOf: () => ({ encrypt: (plain) => plain, decrypt: (sealed) => sealed }),
};

/** All in virtual ms, and so short that one run has several series, packs, partial indexes and prunings. */
const SETTINGS = {
  everyMs: 1_000,
  limits: { packBytes: 65_536, partialBytes: 524_288, partialMs: 2_000 },
};
const RETENTION = { seriesMs: 4_000, keepMs: 2_000 };
const [LIFE_MS_MAX, CONNECT_MS, WRONG_CLOCK_MS] = [12_000, 60_000, [0, 0, -3_600_000, 3_600_000]];

export interface WriterParts {
  readonly cluster: SimulatedCluster;
  readonly prng: Prng;
  readonly storeOf: (sender: Runtime) => ObjectStore;
  readonly ownPages: OwnPages;
  readonly hasFaults: () => boolean;
  /** How long a series lasts, in virtual ms. Default: a few points. */
  readonly seriesMs: number | undefined;
  /** Hears of a failed run that no fault explains. */
  readonly failed: (error: unknown) => void;
}

/** Runs one writer after the other until the abort. While there are faults, each crashes or stops after some time. */
export async function runWriters(name: string, parts: WriterParts, end: AbortSignal): Promise<void> {
  const { cluster, prng, ownPages, hasFaults, seriesMs = RETENTION.seriesMs } = parts;
  const { world, network, endpoints } = cluster;
  const clock = world.createRuntime();
  while (!end.aborted) {
    const [own, wrongMs] = [world.createRuntime(), prng.pick(WRONG_CLOCK_MS)];
    const runtime: Runtime = {
      now: () => own.now(),
      wallClock: () => own.wallClock() + wrongMs,
      setTimer: (delayMs, callback) => own.setTimer(delayMs, callback),
      nextTurn: (callback) => own.nextTurn(callback),
      random: () => own.random(),
      randomBytes: (length) => own.randomBytes(length),
    };
    const transports = [network.transport(name, { runtime: own })];
    const client = await FlotillaClient.connect({ endpoints, transports, runtime, connectTimeoutMs: CONNECT_MS });
    const backups = new AutomaticBackups(
      { ...SETTINGS, retention: { ...RETENTION, seriesMs }, place: { store: parts.storeOf(own), tools: PLAIN_TOOLS } },
      {
        member: async () => ({ client, nodeId: 0 }),
        ownPages,
        runtime,
        software: 'simulator',
        log(_level, event, { error }) {
          const isExpected =
            ['backup.failed', 'backup.not_pruned'].includes(event) &&
            isFlotillaError(error) &&
            error.code !== 'Internal';
          if (error !== undefined && !isExpected) parts.failed(error);
          if (event === 'backup.folder_changed') parts.failed(new Error('a writer takes its own cluster for a copy'));
        },
      },
    );
    const stop = new AbortController();
    const running = backups.run(stop.signal);
    do await pause(clock, prng.integer(1, LIFE_MS_MAX), end);
    while (!end.aborted && !hasFaults());
    if (!end.aborted && prng.chance(0.5)) {
      own.halt();
      network.crash(name, { peers: 'reset' });
      continue;
    }
    stop.abort();
    await running;
    await client.close();
  }
}
