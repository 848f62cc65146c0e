/** How long a reloaded tab waits for its previous instance to release the lock (ms). */
const RELOAD_MS = 3_000;
/** Clusters that may live side by side in one browser. */
const PLACES_MAX = 20;
const TAB_KEY = 'flotilla-place';

/**
 * Takes a place for this tab's cluster: each open tab has databases of its own, and a tab that is reloaded, or opened
 * again later, finds its data. Resolves to the number of the place, which is this tab's until it closes.
 */
export async function takePlace(): Promise<number> {
  const before = sessionStorage.getItem(TAB_KEY);
  if (before !== null && (await take(Number(before), AbortSignal.timeout(RELOAD_MS)))) return Number(before);
  for (let place = 0; place < PLACES_MAX; place++) {
    if (!(await take(place, undefined))) continue;
    sessionStorage.setItem(TAB_KEY, String(place));
    return place;
  }
  throw new Error(`${PLACES_MAX} tabs have a cluster already: close one`);
}

/** Takes the lock of a place, at once or while the signal allows; resolves to whether it is ours. */
function take(place: number, signal: AbortSignal | undefined): Promise<boolean> {
  return new Promise((resolve) => {
    const options = signal === undefined ? { ifAvailable: true } : { signal };
    navigator.locks
      .request(`flotilla-playground-${place}`, options, (lock) => {
        resolve(lock !== null);
        // Held until the tab closes.
        return lock === null ? undefined : new Promise<never>(() => undefined);
      })
      .catch(() => resolve(false));
  });
}
