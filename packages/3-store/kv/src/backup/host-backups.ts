import type { ErasureReport, PointAnswer } from '@flotilla/protocol/internal';

/** The admin operations on automatic backups, which the host of an endpoint runs. */
export interface HostBackups {
  /** Finds the member that writes, and has it take a point. */
  now(signal: AbortSignal): Promise<PointAnswer>;
  /** Takes a point on this member. */
  write(signal: AbortSignal): Promise<PointAnswer>;
  off(signal: AbortSignal): Promise<void>;
  /** What an erasure leaves in the backups. Never rejects. */
  afterErasure(signal: AbortSignal): Promise<Omit<ErasureReport, 'missed'>>;
}

const NONE: PointAnswer = { failure: 'no-backups', reason: 'this server cannot have automatic backups' };

/** For a host that knows nothing of automatic backups. */
export const NO_BACKUPS: HostBackups = {
  now: async () => NONE,
  write: async () => NONE,
  off: async () => undefined,
  afterErasure: async () => ({}),
};
