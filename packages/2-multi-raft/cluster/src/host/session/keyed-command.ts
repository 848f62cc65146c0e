// A command with an idempotency key. It needs no session, since its key makes each attempt safe to repeat.
import { type Codec, encode, prefixed, rest, struct, u8, u32, utf8, varint } from '@flotilla/bytes/internal';
import { check, incompatibleVersion, type KnownOptions } from '@flotilla/errors/internal';
import type { CallOptions, Retries } from './retries.js';

/** First byte in the log. It shares its numbers with the forms of wire's session envelope, which cannot decode it. */
export const KEYED_COMMAND = 133;
/** The cluster level at which all members can apply it. */
export const KEYS_LEVEL = 12;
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
  /** The checksum of the key that has selected the group. Each such key has idempotency keys of its own. */
  readonly scope: number;
  readonly key: string;
  readonly command: Uint8Array;
}

export const KEYED: Codec<KeyedCommand> = /* @__PURE__ */ prefixed(
  u8,
  KEYED_COMMAND,
  'not a keyed command',
  struct({ vshard: varint, scope: u32, key: utf8(255), command: rest }),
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
  return retries.run('call', limited, (attempts) => attempts.track(() => send(envelope)));
}

/** @throws {FlotillaError} IncompatibleVersion if a member is at this level, and would stop at a keyed command */
export function checkKeysLevel(level: number): void {
  if (level < KEYS_LEVEL)
    throw incompatibleVersion(`${KEYS_LEVEL}`, `${level}`, 'idempotencyKey needs release 0.12 on all members');
}
