// A command with an idempotency key. It needs no session, since its key makes each attempt safe to repeat.
import { type Codec, encode, prefixed, rest, struct, u8, utf8, varint } from '@flotilla/bytes/internal';
import { check, type KnownOptions } from '@flotilla/errors/internal';
import type { CallOptions, Retries } from './retries.js';

/** First byte in the log. It shares its numbers with the forms of wire's session envelope, which cannot decode it. */
export const KEYED_COMMAND = 133;
/** The cluster level at which all members can apply it. */
export const KEYS_LEVEL = 12;
/** The longest key that may select the group of a keyed command. */
export const SCOPE_BYTES_MAX = 4_096;
/** A group remembers a key for ten minutes. A call that went on for longer might be applied twice (ms). */
const CALL_MS_MAX = 540_000;

/** Options for `call`. */
export interface CommandCallOptions extends CallOptions {
  /**
   * For ten minutes, a repeat of the command with this key is not applied again, and gets the first result. It may come
   * through any member. Another command with the key is refused. It has 1 to 255 characters of ASCII.
   */
  readonly idempotencyKey?: string | undefined;
}

export const CALL_OPTIONS: KnownOptions = { call: 'call', names: ['signal', 'timeoutMs', 'idempotencyKey'] };

export interface KeyedCommand {
  readonly vshard: number;
  /** The key that has selected the group, in hexadecimal digits. Each such key has idempotency keys of its own. */
  readonly scope: string;
  readonly key: string;
  readonly command: Uint8Array;
}

export const KEYED: Codec<KeyedCommand> = /* @__PURE__ */ prefixed(
  u8,
  KEYED_COMMAND,
  'not a keyed command',
  struct({ vshard: varint, scope: utf8(2 * SCOPE_BYTES_MAX), key: utf8(255), command: rest }),
);

/** Sends a keyed command until it is answered. @param send Makes one attempt */
export function callWithKey(
  retries: Retries,
  keyed: KeyedCommand,
  { timeoutMs, ...options }: CallOptions,
  send: (envelope: Uint8Array) => Promise<Uint8Array>,
): Promise<Uint8Array> {
  check('idempotencyKey', keyed.key, {
    must: 'have 1 to 255 characters of ASCII',
    holds: (key) => typeof key === 'string' && /^[ -~]{1,255}$/.test(key),
  });
  const envelope = encode(KEYED, keyed);
  const limited = timeoutMs === undefined ? options : { ...options, timeoutMs: Math.min(timeoutMs, CALL_MS_MAX) };
  return retries.run('call', limited, (attempts) => attempts.track(() => send(envelope)), keyed.vshard);
}
