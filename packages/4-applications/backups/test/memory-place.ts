import { sha256 } from '@noble/hashes/sha2.js';
import { indexName, type IndexKind, seriesName } from '../src/format/object-names.js';
import type { BackupPlace } from '../src/store/backup-place.js';
import { Series } from '../src/store/series.js';

export const CLUSTER = 'c'.repeat(32);
export const signal = new AbortController().signal;
const token = '0'.repeat(16);

/** A store in memory, without compression. Its cipher only puts the first letter of the key in front. */
export function memoryPlace(encryptionKey?: string) {
  const objects = new Map<string, { bytes: Uint8Array; modifiedMs: number }>();
  const place: BackupPlace = {
    encryptionKey,
    tools: {
      sha256,
      compress: async (plain) => plain,
      decompress: async (packed) => packed,
      cipherOf: (key) => ({
        encrypt: (plain) => Uint8Array.of(key.charCodeAt(0), ...plain),
        decrypt: (sealed) => (sealed[0] === key.charCodeAt(0) ? sealed.subarray(1) : undefined),
      }),
    },
    store: {
      name: 'memory',
      put: async (path, bytes) => void objects.set(path, { bytes, modifiedMs: 0 }),
      get: async (path, _, range) =>
        objects.get(path)?.bytes.subarray(range?.offset, range && range.offset + range.length),
      delete: async (path) => void objects.delete(path),
      async list(folder) {
        const below = [...objects]
          .filter(([path]) => folder === '' || path.startsWith(`${folder}/`))
          .map(([path, object]) => ({
            ...object,
            parts: path.slice(folder === '' ? 0 : folder.length + 1).split('/'),
          }));
        return {
          objects: below
            .filter(({ parts }) => parts.length === 1)
            .map(({ parts, bytes, modifiedMs }) => ({ name: parts[0]!, size: bytes.length, modifiedMs })),
          folders: [...new Set(below.filter(({ parts }) => parts.length > 1).map(({ parts }) => parts[0]!))],
        };
      },
    },
  };
  const seriesAt = (number: number, cluster = CLUSTER) =>
    new Series(place, cluster, seriesName({ number, timeMs: 0, token }));
  /** Adds an index without entries. Its access state is its number. */
  async function addIndex(
    series: Series,
    number: number,
    timeMs: number,
    kind: IndexKind = 'point',
    modifiedMs = timeMs,
  ) {
    const { name } = indexName({ number, timeMs, token, kind });
    const head = {
      clusterId: CLUSTER,
      time: timeMs,
      software: '',
      replicationFactor: 1,
      groups: [1],
      vshards: Array.from({ length: 1_024 }, () => 1),
    };
    const point = { head, hasTenants: false, revisions: [1], access: Uint8Array.of(number) };
    const bytes = await series.encodeIndex({
      name,
      parent: undefined,
      point,
      packs: 0,
      checkedPacks: 0,
      entries: new Map(),
    });
    objects.set(series.indexPath(name), { bytes, modifiedMs });
    return name;
  }
  return { place, objects, seriesAt, addIndex };
}

export const nameAt = (number: number): string => indexName({ number, timeMs: 0, token, kind: 'point' }).name;
