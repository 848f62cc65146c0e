import type { Runtime } from '@flotilla/runtime';
import { inOwnContext } from '../lifecycle/own-context.js';
import { createLogger, fieldsText, type Logger, loggerOf, type LogSink, plainFields } from '../log/logger.js';
import type { EmbeddedOptions } from './embedded-options.js';

/**
 * The subjects whose warnings announce an outage or a loss of data. A program that has asked for no log still hears of
 * them.
 */
const OUTAGE_SUBJECTS: ReadonlySet<string> = new Set([
  'authority',
  'backup',
  'certificate',
  'catalog',
  'data_folder',
  'storage',
  'quota',
]);
/** The console gets the same warning at most this often, in ms. */
const REPEAT_MS = 60_000;

/** The log of a server inside a program. @param server Names the server on the console */
export function embeddedLogger(options: EmbeddedOptions, server: string, runtime: Runtime): Logger {
  const { logger, log, logLevel = 'info', logFormat: format = 'text' } = options;
  if (logger === undefined && log === undefined) return loggerOf(logLevel, outagesToConsole(server, runtime));
  const lines = log && createLogger({ level: logLevel, format, write: log, wallClock: () => runtime.wallClock() });
  return loggerOf(logLevel, (level, event, fields) =>
    callProgram('log', () => {
      lines?.[level](event, fields);
      // Loggers add the process id themselves.
      logger?.[level]({ event, ...plainFields({ ...fields, pid: undefined }) }, event);
    }),
  );
}

/** Calls a listener of the program in the middle of the server's work, which its error must not interrupt. */
export function callProgram(listener: string, call: () => void): void {
  try {
    inOwnContext(call);
  } catch (error) {
    console.error(`flotilla: the program's ${listener} threw:`, error);
  }
}

function outagesToConsole(server: string, runtime: Runtime): LogSink {
  const printedAt = new Map<string, number>();
  return (level, event, fields) => {
    if (level !== 'warn' && level !== 'error') return;
    if (!OUTAGE_SUBJECTS.has(event.slice(0, event.indexOf('.')))) return;
    if (runtime.now() - (printedAt.get(event) ?? -Infinity) < REPEAT_MS) return;
    printedAt.set(event, runtime.now());
    console[level](`flotilla: ${server} reports: ${event}${fieldsText(fields)}`);
  };
}
