import { type ErrorCode, isFlotillaError, toFlotillaError } from '@flotilla/errors/internal';

/** Why the due timers of an instance cannot run now. They are kept, and tried again. */
export interface Wait {
  /** `room` in the quota, other `code` on the members, or the end of a passing `fault` or of an `import`. */
  readonly for: 'room' | 'code' | 'fault' | 'import';
  /** For operators. It has nothing of a state, since the health of a cluster is less secret than its data. */
  readonly reason: string;
}

export const WAIT_FOR_ROOM: Wait = { for: 'room', reason: 'the quota is full' };

const LASTING: readonly ErrorCode[] = ['InvalidArgument', 'InvalidConfig', 'IncompatibleVersion', 'MalformedFrame'];

/** @param error Why this member's code cannot start the command of a timer */
export function waitForCode(error: unknown): Wait {
  if (!isFlotillaError(error)) return { for: 'code', reason: 'migrate throws' };
  return { for: 'code', reason: isFlotillaError(error, 'InvalidArgument') ? error.details.reason : error.message };
}

/** @param error Why the run of some timers was not applied */
export function waitAfter(error: unknown): Wait {
  const { code, message } = toFlotillaError(error);
  return { for: LASTING.includes(code) ? 'code' : 'fault', reason: message };
}
