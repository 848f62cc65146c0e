/** The instances of an importer that has died go on after this time (ms). */
export const TTL_MS = 120_000;
export const RENEWAL_MS = 20_000;
/** The pause after a limit of the client or its token has refused a request (ms). */
export const BUSY_PAUSE_MS = 100;
/** A token's rates per second recover in this time (ms). Its bytes per hour are not waited for. */
export const RATE_WAIT_MS_MAX = 1_000;
/** A timer that is due later is not expected to run during the import (ms). */
export const SOON_MS = 3_600_000;
