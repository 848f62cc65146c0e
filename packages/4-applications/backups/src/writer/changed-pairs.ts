import { decode, equals } from '@flotilla/bytes/internal';
import type { MomentSource } from '@flotilla/client/internal/backup';
import { malformed } from '@flotilla/errors/internal';
import {
  type ExportPage,
  FINGERPRINTS,
  FINGERPRINTS_MAX,
  fromOneByteString,
  readStoredPairs,
  type StoredPair,
} from '@flotilla/protocol/internal';
import { type Read, readAhead } from '@flotilla/tenants/internal';

/** The first page of a stretch counts as one read, whatever its size. */
const IN_FLIGHT = { reads: 8, bytes: Infinity };

/** A range of the last run. Keys are one-byte strings. */
export interface KnownRange {
  readonly first: string;
  readonly fingerprint: Uint8Array;
}

/** Adjacent ranges that have all changed. */
interface Stretch {
  /** The first key of each range. */
  readonly firsts: [string, ...string[]];
  /** Empty for the end of the group. */
  end: string;
}

export interface ChangedStretch extends Readonly<Stretch> {
  readonly pages: AsyncIterable<Iterable<StoredPair>>;
}

/** Has a replica compare the known ranges of a group with the moment, and reads only the pairs of those that differ. */
export async function* changedStretches(
  source: MomentSource,
  group: number,
  known: readonly KnownRange[],
): AsyncGenerator<ChangedStretch, void, undefined> {
  const stretches =
    known.length === 0 ? [{ firsts: [''], end: '' } satisfies Stretch] : await compare(source, group, known);
  const reads = stretches.map((stretch): Read<ChangedStretch> => {
    const part = { kind: 'pairs', end: fromOneByteString(stretch.end) } as const;
    async function* pagesFrom(first: ExportPage): ChangedStretch['pages'] {
      for (let page = first; ; page = await source.page(group, page.next, part)) {
        yield readStoredPairs(page.pairs);
        if (page.next.length === 0) return;
      }
    }
    const from = fromOneByteString(stretch.firsts[0]);
    return { bytes: 0, start: async () => ({ ...stretch, pages: pagesFrom(await source.page(group, from, part)) }) };
  });
  yield* readAhead(reads, IN_FLIGHT);
}

async function compare(source: MomentSource, group: number, known: readonly KnownRange[]): Promise<Stretch[]> {
  const ranges = known.map((range, at) => ({ ...range, end: known[at + 1]?.first ?? '' }));
  function* questions(): Generator<Read<typeof ranges>, void, undefined> {
    for (let at = 0; at < ranges.length; at += FINGERPRINTS_MAX) {
      const asked = ranges.slice(at, at + FINGERPRINTS_MAX);
      const part = { kind: 'fingerprints', ends: asked.map(({ end }) => fromOneByteString(end)) } as const;
      const start = async (): Promise<typeof ranges> => {
        const { pairs } = await source.page(group, fromOneByteString((asked[0] as KnownRange).first), part);
        const found = decode(FINGERPRINTS, pairs, malformed('fingerprints of ranges'));
        return asked.filter(({ fingerprint }, place) => !equals(fingerprint, found[place] as Uint8Array));
      };
      yield { bytes: 0, start };
    }
  }
  const stretches: Stretch[] = [];
  for await (const changed of readAhead(questions(), IN_FLIGHT)) {
    for (const { first, end } of changed) {
      const last = stretches.at(-1);
      if (last?.end === first) {
        last.firsts.push(first);
        last.end = end;
      } else stretches.push({ firsts: [first], end });
    }
  }
  return stretches;
}
