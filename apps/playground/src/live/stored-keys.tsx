import { Dated, useOldAge } from '@flotilla/console/view/dated';
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { onFirstClick } from '../view/first-click.js';
import type { LiveCluster, StoredPair } from './live-cluster.js';

/** How often what is stored is read again (ms). */
const REFRESH_MS = 700;
/** A read waits for a majority, so the list is old long before the read fails (ms). */
const OVERDUE_MS = 4_000;
const PAGE_KEYS = 50;

interface Listed {
  readonly pairs: readonly StoredPair[];
  readonly hasMore: boolean;
  readonly heardAtMs: number | undefined;
  readonly hasFailed: boolean;
}

/** The keys in the cluster. They persist when the page is closed. */
export function StoredKeys({ cluster }: { readonly cluster: LiveCluster }): VNode {
  const [shownMax, setShownMax] = useState(PAGE_KEYS);
  const listed = useListed(cluster, shownMax);
  const ageMs = useOldAge(listed, OVERDUE_MS);
  return (
    <section class="card" aria-label="What is stored">
      <h2>What is stored</h2>
      <p class="note">On three disks of this browser. Reload the page, or close it: it will be here.</p>
      <Dated ageMs={ageMs}>
        <ul class="stored" data-testid="stored">
          {listed.pairs.map(({ key, value }) => (
            <li key={key}>
              {key} = {value}{' '}
              <button
                type="button"
                aria-label={`Delete ${key}`}
                disabled={ageMs !== undefined}
                onClick={onFirstClick(() => cluster.do({ kind: 'delete', key }))}
              >
                ×
              </button>
            </li>
          ))}
        </ul>
        {listed.hasMore ? (
          <p class="note">
            These are the first {listed.pairs.length} keys.{' '}
            <button type="button" onClick={() => setShownMax(listed.pairs.length + PAGE_KEYS)}>
              Show more
            </button>
          </p>
        ) : null}
      </Dated>
    </section>
  );
}

/** The first pairs, read again and again. The last result is kept while reads fail. */
function useListed(cluster: LiveCluster, max: number): Listed {
  const [listed, setListed] = useState<Listed>({ pairs: [], hasMore: false, heardAtMs: undefined, hasFailed: false });
  useEffect(() => {
    let timer = 0;
    let isGone = false;
    const refresh = async (): Promise<void> => {
      // The card above gives the reason for a failure.
      const found = await cluster.stored(max + 1).catch(() => undefined);
      if (isGone) return;
      if (found === undefined) setListed((before) => ({ ...before, hasFailed: true }));
      else
        setListed({ pairs: found.slice(0, max), hasMore: found.length > max, heardAtMs: Date.now(), hasFailed: false });
      timer = window.setTimeout(() => void refresh(), REFRESH_MS);
    };
    void refresh();
    return () => {
      isGone = true;
      clearTimeout(timer);
    };
  }, [cluster, max]);
  return listed;
}
