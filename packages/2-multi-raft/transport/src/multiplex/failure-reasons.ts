// Why a request has no reply: the reason in a piece of the kind FAILURE.

/** The handler rejected. */
export const INTERNAL = 0;
/** Refused before the handler was called. */
export const OVERLOADED = 1;
/** The reply exceeds the limit of the sending side. */
export const REPLY_TOO_LARGE = 2;
/** The request was cancelled. */
export const CANCELLED = 3;
