import { type FlotillaError, invalidConfig } from '@flotilla/errors/internal';
import type { TransportLimits } from './transport.js';

const MIB = 1024 * 1024;

export const defaultTransportLimits: TransportLimits = {
  frameBytesMax: 8 * MIB,
  queuedFramesMax: 4_096,
  queuedBytesMax: 16 * MIB,
  requestsInFlightMax: 4_096,
  handshakeTimeoutMs: 5_000,
  connectionsMax: 4_096,
};

/**
 * Fills in defaults for omitted limits.
 *
 * @throws {FlotillaError} InvalidConfig for a limit that is unknown, not an integer ≥ 1, or inconsistent with another.
 */
export function transportLimits(given: Partial<TransportLimits> = {}): TransportLimits {
  for (const [key, value] of Object.entries(given)) {
    if (!Object.hasOwn(defaultTransportLimits, key)) throw invalid(key, 'unknown limit');
    if (!Number.isSafeInteger(value) || value < 1) throw invalid(key, `must be an integer ≥ 1, got ${value}`);
  }
  const limits = {
    ...defaultTransportLimits,
    queuedBytesMax: Math.max(defaultTransportLimits.queuedBytesMax, given.frameBytesMax ?? 0),
    ...given,
  };
  if (limits.queuedBytesMax < limits.frameBytesMax) {
    throw invalid(
      'queuedBytesMax',
      `must be at least frameBytesMax (${limits.frameBytesMax}), got ${limits.queuedBytesMax}`,
    );
  }
  if (limits.frameBytesMax > 1024 * MIB)
    throw invalid('frameBytesMax', `must be at most 1 GiB, got ${limits.frameBytesMax}`);
  return limits;
}

function invalid(key: string, reason: string): FlotillaError<'InvalidConfig'> {
  return invalidConfig(`limits.${key}`, reason, { message: `transport limit ${key}: ${reason}` });
}
