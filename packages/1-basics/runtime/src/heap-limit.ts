/** Facts about the heap of V8. */
export interface HeapFacts {
  /** The limit that V8 reports: the old generation and the young one together. */
  readonly limitBytes: number;
  /** The flags of the process in the order in which they apply. Deno hides them without --allow-all. */
  readonly flags: string;
  /** The memory by which the host sized the heap; undefined if Deno hides it. */
  readonly hostBytes: number | undefined;
}

const MIB = 1_048_576;
/** The young generation has room for two semi-spaces and as much again as one for large objects. */
const SEMI_SPACES = 3;
/** The most that V8 chooses for a semi-space. */
const SEMI_SPACE_BYTES_MAX = 32 * MIB;
/** V8 chooses a semi-space of 1/128 of the memory, or with `--max-heap-size` of 1/32 of the old generation. */
const OLD_PER_SEMI_SPACE = 32;
const MEMORY_PER_SEMI_SPACE = 128;
/** No node runs with a smaller old generation, so an estimate below it is wrong. */
const OLD_BYTES_MIN = 40 * MIB;

/**
 * The limit of the old generation, in bytes. V8 does not report it, although it ends the process when long-lived
 * objects exceed it. Where the flags do not tell, the estimate errs on the low side.
 */
export function oldGenerationBytes({ limitBytes, flags, hostBytes }: HeapFacts): number {
  const semiSpace = lastFlag(flags, 'max-semi-space-size') * MIB;
  const percentage = lastFlag(flags, 'max-old-space-size-percentage');
  // The percentage wins over the size, whatever their order.
  const oldMiB = percentage > 0 ? ((hostBytes ?? 0) * percentage) / 100 / MIB : lastFlag(flags, 'max-old-space-size');
  const given = Math.floor(oldMiB) * MIB;
  // A program may have changed NODE_OPTIONS for its children, so a flag only counts if it fits the limit.
  if (given > 0 && given < limitBytes) return given;
  if (semiSpace > 0 && youngBytes(semiSpace) < limitBytes) return limitBytes - youngBytes(semiSpace);
  const proportional =
    limitBytes - youngBytes(Math.min(SEMI_SPACE_BYTES_MAX, limitBytes / (OLD_PER_SEMI_SPACE + SEMI_SPACES)));
  if (lastFlag(flags, 'max-heap-size') > 0) return proportional;
  const byMemory =
    limitBytes - youngBytes(Math.min(SEMI_SPACE_BYTES_MAX, (hostBytes ?? Infinity) / MEMORY_PER_SEMI_SPACE));
  return Math.min(proportional, Math.max(byMemory, hostBytes === undefined ? limitBytes / 2 : OLD_BYTES_MIN));
}

/** V8 rounds a semi-space up to a power of two. */
function youngBytes(semiSpaceBytes: number): number {
  return SEMI_SPACES * 2 ** Math.ceil(Math.log2(semiSpaceBytes));
}

/** The last value of a flag, in any spelling that Node or V8 takes; 0 if it is not set. */
function lastFlag(flags: string, name: string): number {
  const pattern = new RegExp(String.raw`-${name}["=\s]+([\d.]+)`, 'g');
  return Number([...flags.replaceAll('_', '-').matchAll(pattern)].at(-1)?.[1] ?? 0);
}
