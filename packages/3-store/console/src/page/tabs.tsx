import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { DataTab } from '../data/data-view.js';

type Tab = 'cluster' | DataTab;

const TITLES: Readonly<Record<Tab, string>> = {
  cluster: 'Cluster',
  keys: 'Keys',
  locks: 'Locks',
  machines: 'Machines',
  tenants: 'Tenants',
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

export function Tabs({ shown, hasTenants }: { readonly shown: Tab; readonly hasTenants: boolean }): VNode {
  const tabs = Object.entries(TITLES).filter(([tab]) => tab !== 'tenants' || hasTenants);
  return (
    <nav class="tabs">
      {tabs.map(([tab, title]) => (
        <a key={tab} href={`#${tab}`} aria-current={tab === shown ? 'page' : undefined}>
          {title}
        </a>
      ))}
    </nav>
  );
}
