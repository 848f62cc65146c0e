import type { MetricFamily } from '@flotilla/cluster';
import type { FlotillaError } from '@flotilla/errors';
import type { QuotaUse } from '@flotilla/kv';
import { type Logger, parseHttpAddress } from '@flotilla/node/internal';
import {
  isRemoved,
  type ServerConfig,
  ServerLifecycle,
  startNode,
  wasRemovedBeforeStart,
} from '@flotilla/node/internal/server';
import { systemRuntime } from '@flotilla/runtime/system';
import { optimiseEarly } from './early-optimisation.js';
import { keepHeapHeadroom } from './heap-headroom.js';
import { releaseHeapAfterDeletes } from './heap-release.js';
import { startWithLargerHeap } from './larger-heap.js';
import { limitYoungGeneration } from './young-generation.js';

/** A running server. */
export interface Server {
  /** Resolves to the error if the node fails, or to `rejoin` if it is to start again as a new member. */
  readonly failed: Promise<FlotillaError | 'rejoin'>;
  /** Reloads the certificates now, if the server has any. Never rejects. */
  reloadCertificates(): Promise<void>;
  /** Hands over leadership, then stops. */
  stop(): Promise<void>;
}

/** Options for `startServer`. */
export interface StartOptions {
  readonly logger: Logger;
  /** Ends a start that waits for something, with its reason. */
  readonly signal: AbortSignal;
  /** Additional metrics for `/metrics`. */
  readonly metrics: () => readonly MetricFamily[];
  /** Resolves when pending log lines are written, or the output is not being read. */
  readonly flush: () => Promise<unknown>;
}

/**
 * Starts a server that has its process to itself: it waits for disks and addresses, and controls the heap.
 *
 * @throws {FlotillaError} as `startNode` does
 */
export async function startServer(
  config: ServerConfig,
  { logger, signal, metrics, flush }: StartOptions,
): Promise<Server> {
  // Only a server inside a program may do without HTTP.
  parseHttpAddress(config.http);
  optimiseEarly();
  await using stack = new AsyncDisposableStack();
  let quotaUses = (): readonly QuotaUse[] => [];
  stack.use(keepHeapHeadroom(systemRuntime, () => quotaUses()));
  stack.use(limitYoungGeneration());
  stack.use(releaseHeapAfterDeletes(systemRuntime, () => quotaUses()));
  const started = await startNode(config, new ServerLifecycle(config, { logger, signal, ownsProcess: true }), {
    metrics,
  });
  stack.defer(started.stop);
  const { open } = started;
  const { node, reloader } = open;
  quotaUses = () => open.groups.quota.uses;
  const failed = started.failed.then(async (error) => {
    if (!config.rejoinAfterRemoval || !isRemoved(node)) return error;
    if (wasRemovedBeforeStart(open)) return 'rejoin' as const;
    // If the process ended, a supervisor would start it again, and it would undo the removal by joining.
    logger.warn('member.removed', { note: 'waiting to be stopped; the next start joins as a new member' });
    return await new Promise<never>(() => undefined);
  });
  const kept = stack.move();
  return {
    failed: Promise.race([failed, open.outgrown.then((memory) => startWithLargerHeap(memory, logger, flush))]),
    reloadCertificates: async () => {
      if (reloader === undefined)
        logger.info('certificate.none', { note: 'SIGHUP reads certificates again; there are none' });
      else await reloader.reload();
    },
    stop: () => kept[Symbol.asyncDispose](),
  };
}
