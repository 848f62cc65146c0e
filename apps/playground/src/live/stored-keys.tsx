import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { LiveCluster, StoredPair } from './live-cluster.js';

/** How often what is stored is read again (ms). */
const REFRESH_MS = 700;
const SHOWN_MAX = 50;

/** The keys in the cluster. They persist when the page is closed. */
export function StoredKeys({ cluster }: { readonly cluster: LiveCluster }): VNode {
  const [pairs, setPairs] = useState<readonly StoredPair[]>([]);
  useEffect(() => {
    let timer = 0;
    let isGone = false;
    const refresh = async (): Promise<void> => {
      // The last result stays visible while reads fail. The card above gives the reason.
      const found = await cluster.stored(SHOWN_MAX).catch(() => undefined);
      if (isGone) return;
      if (found !== undefined) setPairs(found);
      timer = window.setTimeout(() => void refresh(), REFRESH_MS);
    };
    void refresh();
    return () => {
      isGone = true;
      clearTimeout(timer);
    };
  }, [cluster]);
  return (
    <section class="card" aria-label="What is stored">
      <h2>What is stored</h2>
      <p class="note">On three disks of this browser. Reload the page, or close it: it will be here.</p>
      <ul class="stored" data-testid="stored">
        {pairs.map(({ key, value }) => (
          <li key={key}>
            {key} = {value}{' '}
            <button type="button" aria-label={`Delete ${key}`} onClick={() => cluster.do({ kind: 'delete', key })}>
              ×
            </button>
          </li>
        ))}
      </ul>
    </section>
  );
}
