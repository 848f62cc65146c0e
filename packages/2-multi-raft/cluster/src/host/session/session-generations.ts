import { type Codec, decode, encode, union, varint } from '@flotilla/bytes/internal';
import { invariant, malformed } from '@flotilla/errors/internal';

/** First byte in the log. It shares its numbers with the forms of wire's session envelope. */
const NEXT_GENERATION = 130;
/** A generation is replaced early once this many of its sessions have ended, and closed at twice as many. */
export const ENDED_SESSIONS_MAX = 16_384;

/** Replaces the generation `from`, which is 0 in a group that has none. Repeating it changes nothing. */
export interface NextGeneration {
  readonly kind: 'next';
  readonly from: number;
  readonly to: number;
}

const ENTRY: Codec<NextGeneration> = union('generation of sessions', {
  next: [NEXT_GENERATION, { from: varint, to: varint }],
});

export function encodeNextGeneration(from: number, to: number): Uint8Array {
  return encode(ENTRY, { kind: 'next', from, to });
}

/** Undefined if the bytes are another kind of command. @throws {FlotillaError} MalformedFrame */
export function decodeNextGeneration(bytes: Uint8Array): NextGeneration | undefined {
  return bytes[0] === NEXT_GENERATION ? decode(ENTRY, bytes, malformed('generation of sessions')) : undefined;
}

/**
 * Decides whether a command may open its session. Invariant: a session is opened at most once. All its commands name
 * the same generation; the generation lists the session once that has ended; and the list is dropped only by closing
 * the generation, for good. See docs/internals/sessions.md.
 */
export class SessionGenerations {
  /** The open generations, oldest first and two at most, each with the keys of its sessions that have ended. */
  readonly open: Map<number, Set<string>>;
  #current: number;

  constructor(open: Iterable<readonly [generation: number, ended: Iterable<string>]> = []) {
    this.open = new Map(Array.from(open, ([generation, ended]) => [generation, new Set(ended)]));
    this.#current = [...this.open.keys()].at(-1) ?? 0;
  }

  /** The generation for new sessions; 0 if the group has none yet. */
  get current(): number {
    return this.#current;
  }

  /** Whether closing the open generations would free memory. */
  get hasEnded(): boolean {
    for (const ended of this.open.values()) if (ended.size > 0) return true;
    return false;
  }

  /** Whether a session that is not in the table has never been there. */
  admits(generation: number, key: string): boolean {
    return this.open.get(generation)?.has(key) === false;
  }

  /** Records that a session has left the table. */
  ended(generation: number, key: string): void {
    const size = this.open.get(generation)?.add(key).size ?? 0;
    const current = this.#current;
    if (size >= (generation === current ? 1 : 2) * ENDED_SESSIONS_MAX) this.replace(current, current + 1);
    invariant(!this.admits(generation, key), 'a session that has ended cannot be opened again');
  }

  /** Opens `to`, and closes the generation before `from`. `from` stays open for the clients that have heard of it. */
  replace(from: number, to: number): void {
    if (from !== this.#current || to <= from) return;
    for (const generation of this.open.keys()) if (generation !== from) this.open.delete(generation);
    this.open.set(to, new Set());
    this.#current = to;
    invariant(this.open.size <= 2, 'at most two generations are open');
  }
}
