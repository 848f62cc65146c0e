import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { DataTab } from '../data/data-view.js';

type Tab = 'cluster' | DataTab;

const TITLES: Readonly<Record<Tab, string>> = {
  cluster: 'Cluster',
  keys: 'Keys',
  locks: 'Locks',
  machines: 'Machines',
  work: 'Work',
};

/** The tab that the address names, so that links, reloads and the back button work. */
export function useTab(): Tab {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const follow = (): void => setHash(location.hash);
    addEventListener('hashchange', follow);
    return () => removeEventListener('hashchange', follow);
  }, []);
  return Object.hasOwn(TITLES, hash.slice(1)) ? (hash.slice(1) as Tab) : 'cluster';
}

export function Tabs({ shown }: { readonly shown: Tab }): VNode {
  return (
    <nav class="tabs">
      {Object.entries(TITLES).map(([tab, title]) => (
        <a key={tab} href={`#${tab}`} aria-current={tab === shown ? 'page' : undefined}>
          {title}
        </a>
      ))}
    </nav>
  );
}
