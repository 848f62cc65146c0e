import { oneOf } from '@flotilla/errors/internal';
import type { BackupSummary } from '@flotilla/protocol/internal';
import { callAborted } from '../client-errors.js';
import { coreOf } from '../core/basic-client.js';
import { CALL_RULES } from '../data/arguments.js';
import { callRules, checkCall } from '../data/option-rules.js';
import type { FlotillaClient } from '../flotilla-client.js';
import { DONE, linkedAbort, untilAborted } from '../request/long-calls.js';
import { writeBackup, type WriteBackupOptions, type WrittenBackup } from './write-backup.js';

/** Options for `backup`. */
export interface BackupOptions {
  /** `stale` reads the newest replica of each group that can be reached. It needs no quorum, and is not exact. */
  readonly consistency?: 'linearizable' | 'stale';
  /** How long one step may take, such as reading a page, in ms (default: the client's `requestTimeoutMs`). */
  readonly timeoutMs?: number;
  /** Fails the stream with Aborted. */
  readonly signal?: AbortSignal;
}

/** The bytes of a backup file. The backup begins at the first read, and proceeds as fast as it is read. */
export interface BackupStream extends ReadableStream<Uint8Array> {
  /** Resolves once the stream was read to its end. Rejects if the stream fails or is cancelled. */
  readonly summary: Promise<
    BackupSummary & {
      /** Only for a stale backup: the addresses of the servers that it could not ask. They may have newer writes. */
      readonly unreachable?: readonly string[];
    }
  >;
}

type Program = Pick<WriteBackupOptions, 'software' | 'tenantsOf'>;

const RULES = callRules('backup', { ...CALL_RULES, consistency: oneOf('linearizable', 'stale') }, '.*');

/**
 * A backup as a stream, in memory for one page.
 *
 * @throws {FlotillaError} InvalidArgument
 */
export function backupStream(
  clientOf: (signal: AbortSignal) => Promise<FlotillaClient>,
  program: Program,
  options: BackupOptions = {},
): BackupStream {
  checkCall(options, RULES);
  const cancelled = new AbortController();
  /** Resolves when the reader waits for a chunk. */
  let demand = Promise.withResolvers<void>();

  let copiesTenants = false;
  const { tenantsOf } = program;
  const watched: Program = {
    ...program,
    ...(tenantsOf && {
      tenantsOf(group) {
        copiesTenants ||= group.records.length > 0;
        return tenantsOf(group);
      },
    }),
  };

  async function produce(controller: ReadableStreamDefaultController<Uint8Array>): BackupStream['summary'] {
    const end = linkedAbort(cancelled.signal, options.signal);
    const send = (bytes: Uint8Array): Promise<void> => {
      demand = Promise.withResolvers();
      controller.enqueue(bytes);
      return demand.promise;
    };
    try {
      await untilAborted(demand.promise, end.signal);
      const client = await clientOf(end.signal);
      const { summary, unreachable } = await sendBackup(client, watched, { ...options, signal: end.signal }, send);
      controller.close();
      return summary.exactness === 'stale' ? { ...summary, unreachable } : summary;
    } catch (error) {
      const failure = end.signal.aborted ? callAborted('the backup', end.signal.reason, 'definite') : error;
      controller.error(failure);
      throw failure;
    } finally {
      end.abort(DONE);
    }
  }

  const summary = Promise.withResolvers<BackupSummary>();
  // The reader gets the error too. A program that ignores the summary must not die of an unhandled rejection.
  summary.promise.catch(() => undefined);
  const stream = new ReadableStream<Uint8Array>(
    {
      start: (controller) => summary.resolve(produce(controller)),
      pull: () => demand.resolve(),
      async cancel(reason) {
        cancelled.abort(reason);
        // The copies must free their slots on the members before the program closes its client.
        if (copiesTenants) await Promise.allSettled([summary.promise]);
      },
    },
    { highWaterMark: 0 },
  );
  return Object.assign(stream, { summary: summary.promise });
}

/** Runs the backup as a long call, so that it ends with Shutdown as soon as the client closes. */
function sendBackup(
  client: FlotillaClient,
  program: Program,
  options: BackupOptions & { readonly signal: AbortSignal },
  send: (bytes: Uint8Array) => Promise<void>,
): Promise<WrittenBackup> {
  const { runtime, settings, long } = coreOf(client).services.coordination;
  const { consistency = 'linearizable', timeoutMs = settings.requestTimeoutMs } = options;
  const work = (signal: AbortSignal): Promise<WrittenBackup> => {
    const write = (bytes: Uint8Array): Promise<void> => untilAborted(send(bytes), signal);
    return writeBackup({ client, runtime, timeoutMs, signal, consistency, ...program, output: { write } });
  };
  // Only the steps have timeouts, so there is no cause to give for a timeout of the whole call.
  return long.wait('the backup', { signal: options.signal }, work, () => undefined);
}
