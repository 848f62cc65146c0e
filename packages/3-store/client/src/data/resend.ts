/** Names an internal option of writes. It is a symbol, so that the checks of the names of options pass over it. */
export const ON_UNKNOWN: unique symbol = Symbol('onUnknown');

/**
 * Sends a write of unknown outcome again. Once that is answered, no earlier attempt can take effect any more.
 *
 * @param standIn An encoded command that changes nothing. It takes the write's place, unless that was applied
 */
export type Resend = (
  options: { readonly signal?: AbortSignal; readonly timeoutMs?: number },
  standIn?: Uint8Array,
) => Promise<unknown>;
