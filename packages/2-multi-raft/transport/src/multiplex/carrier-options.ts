import { type FlotillaError, invalidConfig } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import { basicRuntime } from '@flotilla/runtime/system';
import { transportLimits } from '../limits.js';
import { type TransportEvent, transportMetrics } from '../observe.js';
import type { TransportLimits } from '../transport.js';
import type { KeepAlive } from './liveness.js';
import type { MultiplexOptions } from './options.js';

export const KEEP_ALIVE_DEFAULT: KeepAlive = { intervalMs: 5_000, missedMax: 3 };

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
    throw invalidOption('keepAlive', "must be 'off', or have an intervalMs and a missedMax above 0");
  }
  return {
    runtime: options.runtime ?? basicRuntime,
    limits: transportLimits(options.limits),
    keepAlive: keepAlive === 'off' ? undefined : keepAlive,
    metrics: transportMetrics(),
    observe: options.observe ?? ((): void => {}),
  };
}

/** @returns the error for an invalid configuration value. */
export function invalidOption(key: string, reason: string, cause?: unknown): FlotillaError<'InvalidConfig'> {
  return invalidConfig(key, reason, { cause });
}
