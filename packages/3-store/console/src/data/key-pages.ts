import type { ApiReader, Query } from './api-reader.js';
import type { Page, Search } from './listing.js';
import { bytesOf } from './shown-text.js';

const PAGE_KEYS = 50;
const KEY_BYTES_MAX = 4_096;
/** Machines keep their instances here, in a binary form. They have a view of their own. */
const MACHINE_KEYS = '_machine/';

/** The keys with which holders and waiters queue for a lock or an election. They have a view of their own too. */
const LOCK_KEY = /^\{(?:lock|elect)\/[^}]+\}(?:\/[rw]\/|\+)\d+$/;
/** Bounds the wait for a page behind many keys of locks. */
const READS_MAX = 20;

/** A pair as the HTTP API sends it. */
export interface Pair {
  readonly key?: string;
  readonly keyBase64?: string;
  readonly value?: string;
  readonly valueBase64?: string;
  readonly version: number;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly lease: number;
  readonly ttlMs?: number;
}

interface ScanAnswer {
  readonly kvs: readonly Pair[];
  readonly more: boolean;
}

/** A page of the user's keys with a prefix, as they are now. It has those of locks only if the prefix names them. */
export async function readKeyPage(
  api: ApiReader,
  search: Search,
  start: Uint8Array | undefined,
  signal: AbortSignal,
): Promise<Page<Pair, Uint8Array>> {
  const showsLocks = /^\{(?:lock|elect)\//.test(search['prefix'] ?? '');
  const isShown = ({ key, keyBase64 }: Pair): boolean => showsLocks || !LOCK_KEY.test(key ?? atob(keyBase64 ?? ''));
  for (let reads = 1, from = start; ; reads++) {
    const { entries, next } = await readStoredPage(api, search, from, signal);
    const shown = entries.filter(isShown);
    if (shown.length > 0 || next === undefined || reads === READS_MAX) return { entries: shown, next };
    from = next;
  }
}

async function readStoredPage(
  api: ApiReader,
  { prefix = '', keyspace = '' }: Search,
  start: Uint8Array | undefined,
  signal: AbortSignal,
): Promise<Page<Pair, Uint8Array>> {
  const answers = await Promise.all(
    rangesOf(prefix, keyspace === '' || keyspace === '0', start).map((range) =>
      api.get<ScanAnswer>(
        'scan',
        { ...range, keyspace: keyspace || undefined, limit: PAGE_KEYS, withTtl: true },
        signal,
      ),
    ),
  );
  // Large values can make an answer short. The page must then end with it, or it would have a gap.
  const cutAt = answers.findIndex(({ more }) => more);
  const pairs = answers.slice(0, cutAt < 0 ? undefined : cutAt + 1).flatMap(({ kvs }) => kvs);
  const entries = pairs.slice(0, PAGE_KEYS);
  const last = cutAt >= 0 || pairs.length > PAGE_KEYS ? entries.at(-1) : undefined;
  return { entries, next: last && keyAfter(bytesOf(last.key, last.keyBase64)) };
}

/** The keys with a prefix from `start` on, without those of machines unless the prefix names them. */
function rangesOf(prefix: string, mayHoldMachines: boolean, start: Uint8Array | undefined): Query[] {
  const key = start ?? (prefix === '' ? Uint8Array.of(0) : bytesOf(prefix));
  const from = (first: Uint8Array): Query =>
    prefix === '' ? { from: first } : { key: first, end: endOf(bytesOf(prefix)) };
  const machines = bytesOf(MACHINE_KEYS);
  const spansMachines = mayHoldMachines && prefix !== MACHINE_KEYS && MACHINE_KEYS.startsWith(prefix);
  return spansMachines && isBefore(key, machines) ? [{ key, end: machines }, from(endOf(machines))] : [from(key)];
}

function isBefore(left: Uint8Array, right: Uint8Array): boolean {
  return String.fromCharCode(...left) < String.fromCharCode(...right);
}

/** The next possible key. One of the greatest length cannot be extended. */
function keyAfter(key: Uint8Array): Uint8Array {
  return key.length < KEY_BYTES_MAX ? Uint8Array.of(...key, 0) : endOf(key);
}

/** The first key after all that begin with these bytes. */
function endOf(prefix: Uint8Array): Uint8Array {
  const raised = prefix.findLastIndex((byte) => byte < 255);
  return prefix.slice(0, raised + 1).map((byte, at) => (at === raised ? byte + 1 : byte));
}
