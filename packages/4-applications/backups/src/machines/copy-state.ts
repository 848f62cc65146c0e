import { decode, equals, toHex } from '@flotilla/bytes/internal';
import type { BackupContext } from '@flotilla/client/internal/backup';
import { timedOut, unexpectedResponse } from '@flotilla/errors/internal';
import { readAhead } from '@flotilla/tenants/internal';
import { STATE, STATE_PAGE, type StateChunk, stateKey, statePageKey } from '../format/machine-entries.js';
import { statePages } from '../store/state-pages.js';
import type { RunOutput } from '../writer/run-output.js';
import { KnownChunks } from './known-chunks.js';
import type { MachineMoment } from './machine-moment.js';
import { type GroupPosition, LIST_CHUNKS, READ_CHUNK, SPOOLED_CHUNKS, type SpooledChunk } from './machine-requests.js';

const CHUNKS_IN_FLIGHT = { reads: 8, bytes: 4 * 1_048_576 };
/** The copy fails if a snapshot has not grown for so long (ms). */
const STALL_MS = 5 * 60_000;

export interface StateCopy extends Pick<BackupContext, 'runtime' | 'signal'> {
  readonly moment: MachineMoment;
  readonly output: RunOutput;
}

/** Brings the entries of one group up to the moment. Only the chunks that the series lacks travel. */
export async function copyState(copy: StateCopy, { group, index, term }: GroupPosition): Promise<void> {
  const { entries } = copy.output.open;
  const known = new KnownChunks();
  for (const page of statePages(entries, group)) known.add(page);
  let [pages, bytes] = [0, 0];
  for await (const spooled of spooledPages(copy, group)) {
    const page = await storeChunks(copy, group, spooled, known);
    known.add(page);
    entries.set(statePageKey(group, pages++), STATE_PAGE, page);
    for (const { size } of page) bytes += size;
  }
  while (entries.delete(statePageKey(group, pages))) pages++;
  entries.set(stateKey(group), STATE, { index, term, bytes });
}

async function* spooledPages(
  { moment, runtime, signal }: StateCopy,
  group: number,
): AsyncGenerator<readonly SpooledChunk[], void, undefined> {
  let grown = { bytes: 0, atMs: runtime.now() };
  for (let page = 0; ;) {
    const { chunks, isLast, bytes } = await moment.ask(LIST_CHUNKS, { id: moment.id, group, page }, signal);
    if (bytes > grown.bytes) grown = { bytes, atMs: runtime.now() };
    if (chunks !== undefined) {
      yield decode(SPOOLED_CHUNKS, chunks);
      if (isLast) return;
      page++;
    } else if (runtime.now() > grown.atMs + STALL_MS) throw timedOut(`the snapshot of group ${group}`, STALL_MS);
  }
}

async function storeChunks(
  { moment, output, signal }: StateCopy,
  group: number,
  spooled: readonly SpooledChunk[],
  known: KnownChunks,
): Promise<StateChunk[]> {
  const { series } = output.open;
  const stored = new Map(spooled.map(({ hash }) => [toHex(hash), known.find(hash)]));
  const lacked = new Map(spooled.map((each) => [toHex(each.hash), each]));
  for (const [key, chunk] of stored) if (chunk !== undefined) lacked.delete(key);
  async function fetchSealed({ hash, offset, size }: SpooledChunk): Promise<[Uint8Array, number, Uint8Array]> {
    const plain = await moment.ask(READ_CHUNK, { id: moment.id, group, offset, size }, signal);
    if (equals(series.hashOf(plain), hash)) return [hash, size, await series.seal(plain)];
    const leader = `the leader of group ${group}`;
    throw unexpectedResponse(leader, `${leader} has read a damaged chunk from its disk`);
  }
  const reads = Array.from(lacked.values(), (each) => ({ bytes: each.size, start: () => fetchSealed(each) }));
  for await (const [hash, size, sealed] of readAhead(reads, CHUNKS_IN_FLIGHT)) {
    stored.set(toHex(hash), { size, chunk: output.packs.add(hash, sealed) });
    await output.keepPace();
  }
  return spooled.map(({ hash }) => stored.get(toHex(hash)) as StateChunk);
}
