import { isBytes, isMap, isError } from '@flotilla/errors/internal';
import type { TransportEvent } from '@flotilla/transport';
import { printable, printableJson } from './printable.js';

/** The log levels, from the most verbose. */
export const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

/** Fields of a log line; values are plain data. */
export type LogFields = Readonly<Record<string, unknown>>;

/** Structured log: one JSON object a line, or `level event key=value` for people. */
export interface Logger {
  debug(event: string, fields?: LogFields): void;
  info(event: string, fields?: LogFields): void;
  warn(event: string, fields?: LogFields): void;
  error(event: string, fields?: LogFields): void;
}

export interface LoggerOptions {
  readonly level: LogLevel;
  readonly format: 'json' | 'text';
  readonly write: (line: string) => void;
  /** ms since 1970. */
  readonly wallClock: () => number;
}

/** Creates a logger that writes one line per event. No field value makes it throw. */
export function createLogger(options: LoggerOptions): Logger {
  return loggerOf(options.level, (level, event, fields) => {
    const time = new Date(options.wallClock()).toISOString();
    options.write(
      options.format === 'json'
        ? `${printableJson({ time, level, event, ...plainFields(fields) })}\n`
        : `${time} ${level.padEnd(5)} ${event}${fieldsText(fields)}\n`,
    );
  });
}

/** Takes the events of a log. */
export type LogSink = (level: LogLevel, event: string, fields: LogFields) => void;

/** A logger that passes on the events of at least this level. */
export function loggerOf(least: LogLevel, sink: LogSink): Logger {
  const threshold = LOG_LEVELS.indexOf(least);
  const log = (level: LogLevel, event: string, fields: LogFields = {}): void => {
    if (LOG_LEVELS.indexOf(level) >= threshold) sink(level, event, fields);
  };
  return {
    debug: (event, fields) => log('debug', event, fields),
    info: (event, fields) => log('info', event, fields),
    warn: (event, fields) => log('warn', event, fields),
    error: (event, fields) => log('error', event, fields),
  };
}

/** The fields as ` key=value`, safe for a terminal. */
export function fieldsText(fields: LogFields): string {
  return Object.entries(plainFields(fields))
    .map(([key, value]) => ` ${key}=${isWord(value) ? value : printableJson(value)}`)
    .join('');
}

function isWord(value: unknown): value is string {
  return typeof value === 'string' && /^[^\s"=]+$/.test(value) && printable(value) === value;
}

/** Converts a value for JSON: errors to code and message, bytes to hex. */
export function plainFields(fields: LogFields): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(fields)
      .filter(([, value]) => value !== undefined)
      .map(([key, value]) => [key, plainValue(value)]),
  );
}

function plainValue(value: unknown): unknown {
  if (isError(value)) {
    return { name: value.name, message: value.message, ...('code' in value ? { code: value.code } : {}) };
  }
  if (isBytes(value)) return Buffer.from(value).toString('hex');
  if (typeof value === 'bigint') return value.toString();
  if (isMap(value)) return Object.fromEntries(value);
  return value;
}

/**
 * Logs a transport event. Most are logged at debug level, because peers can trigger them at will. The exception is a
 * port that is no longer served.
 */
export function logTransportEvent(logger: Logger, event: TransportEvent): void {
  if (event.type === 'listener-failed') logger.warn(`transport.${event.type}`, { ...event });
  else logger.debug(`transport.${event.type}`, { ...event });
}
