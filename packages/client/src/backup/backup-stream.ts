import { oneOf } from '@flotilla/errors/internal';
import type { BackupSummary } from '@flotilla/kv/internal/backup';
import { onAbort } from '@flotilla/runtime';
import { callAborted } from '../client-errors.js';
import { coreOf } from '../core/scoped-client.js';
import { CALL_RULES } from '../data/arguments.js';
import { callRules, checkCall } from '../data/option-rules.js';
import type { FlotillaClient } from '../flotilla-client.js';
import { writeBackup } from './write-backup.js';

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
  readonly summary: Promise<BackupSummary>;
}

const RULES = callRules('backup', { ...CALL_RULES, consistency: oneOf('linearizable', 'stale') }, '.*');

/**
 * A backup as a stream, in memory for one page.
 *
 * @param software - The release, for the head of the file
 * @throws {FlotillaError} InvalidArgument
 */
export function backupStream(
  clientOf: (signal: AbortSignal) => Promise<FlotillaClient>,
  software: string,
  options: BackupOptions = {},
): BackupStream {
  checkCall(options, RULES);
  const ended = new AbortController();
  const { signal } = ended;
  /** Resolves when the reader waits for a chunk, or the backup was aborted. */
  let demand = Promise.withResolvers<void>();
  const abort = (reason: unknown): void => {
    ended.abort(callAborted('the backup', reason, 'definite'));
    demand.resolve();
  };
  const demanded = async (): Promise<void> => {
    await demand.promise;
    signal.throwIfAborted();
  };

  async function produce(controller: ReadableStreamDefaultController<Uint8Array>): Promise<BackupSummary> {
    const write = async (bytes: Uint8Array): Promise<void> => {
      signal.throwIfAborted();
      demand = Promise.withResolvers();
      controller.enqueue(bytes);
      await demanded();
    };
    const unwatch = options.signal && onAbort(options.signal, () => abort(options.signal?.reason));
    try {
      if (options.signal?.aborted === true) abort(options.signal.reason);
      await demanded();
      const client = await clientOf(signal);
      const { runtime, settings } = coreOf(client).services.parts;
      const { consistency = 'linearizable', timeoutMs = settings.requestTimeoutMs } = options;
      const written = await writeBackup({
        client,
        runtime,
        timeoutMs,
        signal,
        consistency,
        software,
        output: { write },
      });
      signal.throwIfAborted();
      controller.close();
      return written.summary;
    } catch (error) {
      const failure: unknown = signal.aborted ? signal.reason : error;
      controller.error(failure);
      throw failure;
    } finally {
      unwatch?.();
    }
  }

  const summary = Promise.withResolvers<BackupSummary>();
  // The reader gets the error too, so a program need not look at the summary.
  summary.promise.catch(() => undefined);
  const stream = new ReadableStream<Uint8Array>(
    { start: (controller) => summary.resolve(produce(controller)), pull: () => demand.resolve(), cancel: abort },
    { highWaterMark: 0 },
  );
  return Object.assign(stream, { summary: summary.promise });
}
