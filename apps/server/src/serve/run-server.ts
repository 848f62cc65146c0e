import { once } from 'node:events';
import { createLogger } from '@flotilla/node/internal';
import { archiveDataFolder, type ServerConfig } from '@flotilla/node/internal/server';
import { systemRuntime } from '@flotilla/runtime/system';
import { ExitCode } from '../errors/exit-code.js';
import { reportError } from '../errors/report-error.js';
import { LogBuffer } from '../log/log-buffer.js';
import { standardError } from '../log/log-sink.js';
import { type Server, startServer } from './start-server.js';

/** Time limit for flushing the log at exit (ms). */
const LAST_LINES_MS = 1_000;

/**
 * Runs a server until SIGINT, SIGTERM or a failure. An unread log neither slows the server nor keeps the
 * process alive.
 *
 * @param serviceVariables variables that look like settings and were ignored
 */
export async function runServer(config: ServerConfig, serviceVariables: readonly string[]): Promise<number> {
  const log = new LogBuffer({
    sink: standardError(),
    runtime: systemRuntime,
    resumed: (lines) => logger.warn('log.lines_dropped', { lines, note: 'nobody took them' }),
  });
  const logger = createLogger({
    level: config.logLevel,
    format: config.logFormat,
    write: (line) => log.write(line),
    wallClock: () => systemRuntime.wallClock(),
  });
  if (serviceVariables.length > 0) logger.debug('environment.ignored', { variables: serviceVariables.join(' ') });
  const signal = stopSignal(() => process.exit(ExitCode.interrupted));
  const stopped = once(signal, 'abort').then(() => undefined);
  let server: Server | undefined;
  // Without a listener this signal ends a process: a terminal that closes sends it, and so do people who want files to
  // be read again.
  let isReloadDue = false;
  process.on('SIGHUP', () => {
    isReloadDue = server === undefined;
    void server?.reloadCertificates();
  });
  const run = async (current: ServerConfig): Promise<void> => {
    server = await startServer(current, {
      logger,
      signal,
      metrics: () => log.metrics(),
      flush: () => log.flush(LAST_LINES_MS),
    });
    // The start may have read the files before they were renewed.
    if (isReloadDue) void server.reloadCertificates();
    const failure = await Promise.race([server.failed, stopped]);
    await server.stop();
    if (failure === 'rejoin') await run(await archiveDataFolder(current, logger));
    else if (failure !== undefined) throw failure;
  };
  let code: number = ExitCode.ok;
  try {
    await run(config);
  } catch (error) {
    if (!signal.aborted || error !== signal.reason) code = reportError(error, (text) => log.write(text), 'text', false);
  }
  // Unread output would keep the process alive.
  if (!(await log.flush(LAST_LINES_MS))) process.exit(code);
  return code;
}

/**
 * npm and npx pass on a Ctrl-C that the terminal has sent to the server as well: two signals within this time are one
 * (ms).
 */
const SAME_SIGNAL_MS = 250;

/** A signal that SIGINT and SIGTERM abort. A second one calls `atOnce`. */
function stopSignal(atOnce: () => void): AbortSignal {
  const controller = new AbortController();
  let firstAt = 0;
  const stop = (): void => {
    if (!controller.signal.aborted) {
      firstAt = systemRuntime.now();
      controller.abort();
    } else if (systemRuntime.now() - firstAt > SAME_SIGNAL_MS) {
      atOnce();
    }
  };
  for (const name of ['SIGINT', 'SIGTERM'] as const) process.on(name, stop);
  return controller.signal;
}
