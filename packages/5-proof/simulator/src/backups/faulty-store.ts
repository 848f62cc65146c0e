import type { ByteRange, Listing, ObjectStore } from '@flotilla/backups/internal';
import { unreachable } from '@flotilla/errors/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import type { Prng } from '@flotilla/runtime/virtual';

/** By path. */
export type StoreContent = Map<string, { readonly bytes: Uint8Array; readonly modifiedMs: number }>;

/** Does a call's work, at a time of its choice or never. */
type Carrier = <T>(work: () => T, signal: AbortSignal) => Promise<T>;

/** All in virtual ms. A late request arrives after its sender has given up, and its lock may have expired. */
const [LATENCY_MS, LATE_MS_MAX] = [[1, 1, 5, 30, 200], 20_000];
const FAILURE_CHANCE = 0.01;

/** A store on that content, without faults. @param changed Called after each put and delete */
export function storeOn(
  content: StoreContent,
  clock: Pick<Runtime, 'wallClock'>,
  carry: Carrier = async (work) => work(),
  changed: (path: string) => void = () => undefined,
): ObjectStore {
  const read = (
    path: string,
    { offset, length }: ByteRange = { offset: 0, length: Infinity },
  ): Uint8Array | undefined => content.get(path)?.bytes.subarray(offset, offset + length);
  function list(folder: string): Listing {
    const prefix = folder === '' ? '' : `${folder}/`;
    const below = [...content]
      .filter(([path]) => path.startsWith(prefix))
      .map(([path, object]) => ({ ...object, parts: path.slice(prefix.length).split('/') }));
    return {
      objects: below
        .filter(({ parts }) => parts.length === 1)
        .map(({ parts, bytes, modifiedMs }) => ({ name: parts.join(), size: bytes.length, modifiedMs })),
      folders: [...new Set(below.flatMap(({ parts }) => parts.slice(0, -1).slice(0, 1)))],
      nowMs: Math.floor(clock.wallClock() / 1_000) * 1_000,
    };
  }
  function change(path: string, bytes: Uint8Array | undefined): void {
    if (bytes === undefined) content.delete(path);
    else content.set(path, { bytes, modifiedMs: Math.floor(clock.wallClock()) });
    changed(path);
  }
  return {
    name: 'the simulated store',
    put: (path, bytes, signal) => carry(() => change(path, bytes), signal),
    get: (path, signal, range) => carry(() => read(path, range), signal),
    list: (folder, signal) => carry(() => list(folder), signal),
    delete: (path, signal) => carry(() => change(path, undefined), signal),
  };
}

/**
 * Requests take their time, and overtake each other. While there are faults, some are lost, some lose their answer, and
 * some arrive long after their failure. A request that is on its way arrives even if its sender crashes.
 */
export function faultyCarrier(parts: {
  store: Runtime;
  sender: Runtime;
  prng: Prng;
  hasFaults: () => boolean;
}): Carrier {
  const { store, sender, prng, hasFaults } = parts;
  return async (work, signal) => {
    signal.throwIfAborted();
    const fault =
      hasFaults() && prng.chance(FAILURE_CHANCE) ? prng.pick(['lost', 'unanswered', 'late'] as const) : undefined;
    const arrivalMs = fault === 'late' ? prng.integer(1, LATE_MS_MAX) : prng.pick(LATENCY_MS);
    const done = delay(store, arrivalMs).then(() => (fault === 'lost' ? undefined : work()));
    await delay(sender, fault === 'late' ? 1 : arrivalMs + 1, signal);
    if (fault !== undefined) throw unreachable('the simulated store', `the request is ${fault}`);
    return (await done) as ReturnType<typeof work>;
  };
}
