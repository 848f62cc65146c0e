import { FlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import { basicRuntime } from '@flotilla/runtime/system';
import { transportLimits } from '../limits.js';
import { type TransportEvent, transportMetrics } from '../observe.js';
import type { TransportLimits } from '../transport.js';
import type { KeepAlive, MultiplexOptions } from './options.js';

/** Options that all carriers have in common. */
export interface CarrierOptions {
  /** Default: the system's runtime. */
  readonly runtime?: Runtime;
  readonly limits?: Partial<TransportLimits>;
  /** How half-open connections are detected. */
  readonly keepAlive?: KeepAlive | 'off';
  /** Called for events worth logging. */
  readonly observe?: (event: TransportEvent) => void;
}

/**
 * Checks the options and fills in defaults. The metrics start at 0.
 *
 * @throws {FlotillaError} InvalidConfig
 */
export function multiplexOptions(options: CarrierOptions, keepAliveDefault: KeepAlive): MultiplexOptions {
  const { keepAlive = keepAliveDefault } = options;
  if (keepAlive !== 'off' && !(keepAlive.intervalMs > 0 && keepAlive.missedMax > 0)) {
    throw invalidConfig('keepAlive', "must be 'off', or have an intervalMs and a missedMax above 0");
  }
  return {
    runtime: options.runtime ?? basicRuntime,
    limits: transportLimits(options.limits),
    keepAlive: keepAlive === 'off' ? undefined : keepAlive,
    metrics: transportMetrics(),
    observe: options.observe ?? ((): void => {}),
  };
}

/** Schemes of web views and extensions, such as `capacitor:`. URL reports their origin as `null`. */
const WEB_VIEW_ORIGIN = /^([a-z][a-z0-9+.-]*):\/\/[^\s/?#@*\\]+$/i;
/** Pages without an origin, and pages that Android's web view loads from files. */
const NAMED_ORIGINS: ReadonlySet<string> = new Set(['null', 'file://']);

/**
 * Checks an origin in the form that browsers and web views send (RFC 6454 section 6.2).
 *
 * @throws {FlotillaError} InvalidConfig
 */
export function canonicalOrigin(origin: string): string {
  if (NAMED_ORIGINS.has(origin)) return origin;
  const written = origin.replace(/\/$/, '');
  const url = URL.canParse(origin) && !origin.includes('*') ? new URL(origin) : undefined;
  if (url !== undefined && url.origin !== 'null' && url.origin === written.toLowerCase()) return url.origin;
  const [, scheme] = WEB_VIEW_ORIGIN.exec(written) ?? [];
  if (url?.origin === 'null' && scheme !== undefined) return scheme.toLowerCase() + written.slice(scheme.length);
  throw invalidConfig(
    'allowedOrigins',
    `must be an origin such as https://host, https://host:port or capacitor://localhost, got ${JSON.stringify(origin)}`,
  );
}

/** @returns the error for an invalid configuration value. */
export function invalidConfig(key: string, reason: string, cause?: unknown): FlotillaError<'InvalidConfig'> {
  return new FlotillaError('InvalidConfig', { message: `${key}: ${reason}`, details: { key, reason }, cause });
}
