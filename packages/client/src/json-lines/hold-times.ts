/** The instances of an importer that has died go on after this time (ms). */
export const TTL_MS = 120_000;
export const RENEWAL_MS = 20_000;
/** A timer that is due later is not expected to run during the import (ms). */
export const SOON_MS = 3_600_000;
