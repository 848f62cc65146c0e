import { exactNumber } from '@flotilla/client/internal';

/** A unit of measure, and its notation. */
export interface Unit {
  /** Completes "must be a number …". */
  readonly expected: string;
  /** The number that a text such as `2GB` or `5s` means; NaN if it means none. */
  parse(text: string): number;
}

const MS_PER: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  sec: 1_000,
  m: 60_000,
  min: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};
const DURATION_PART = /(\d+(?:\.\d+)?) *(ms|sec|s|min|m|h|d) */gy;
const SIZE = /^(\d+(?:\.\d+)?) *(?:b|([kmgt])(ib|i|b)?)$/i;

const BYTES: Unit = {
  expected: 'of bytes, or a size such as 2GB, 1.5GiB or 512Mi',
  parse(text) {
    const [, amount, prefix, suffix] = SIZE.exec(text.toLowerCase()) ?? [];
    if (amount === undefined) return Number.NaN;
    // As in GNU coreutils: GB is decimal; GiB and G are binary.
    const factor = prefix === undefined ? 1 : (suffix === 'b' ? 1_000 : 1_024) ** ('kmgt'.indexOf(prefix) + 1);
    return scaled(amount, factor);
  },
};

/**
 * The unit of a setting or flag, which is part of its camelCase name: `quotaBytes`, `limitsApplyBytesMax`, `timeoutMs`,
 * `timeoutS`. Undefined for a count.
 */
export function unitOf(name: string): Unit | undefined {
  if (/Bytes(?![a-z])/.test(name)) return BYTES;
  if (name.endsWith('Ms')) return duration('milliseconds', 1);
  return /([a-z]S|^seconds)$/.test(name) ? duration('seconds', 1_000) : undefined;
}

/** A plain number, or one with a unit that fits; NaN for anything else. */
export function parseNumber(text: string, unit: Unit | undefined): number {
  const plain = exactNumber(text);
  return Number.isFinite(plain) ? plain : (unit?.parse(text.trim()) ?? Number.NaN);
}

function duration(name: string, msPerUnit: number): Unit {
  return {
    expected: `of ${name}, or a duration such as 5s, 1m30s or 2h`,
    parse(text) {
      const parts = [...text.matchAll(DURATION_PART)];
      if (parts.length === 0 || parts.map(([part]) => part).join('') !== text) return Number.NaN;
      return parts.reduce((ms, [, amount = '', unit = '']) => ms + scaled(amount, MS_PER[unit] ?? 0), 0) / msPerUnit;
    },
  };
}

/** Rounds up below 1, because 0 turns many settings off. */
function scaled(amount: string, factor: number): number {
  const exact = Number(amount) * factor;
  return exact < 1 ? Math.ceil(exact) : Math.round(exact);
}
