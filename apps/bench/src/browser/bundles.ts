import { bundleSize, type BundleSize } from './bundle.js';

/** A bundle for browsers. */
interface Bundle {
  readonly name: string;
  /** The modules to bundle: a source text, or a path relative to this app's folder. */
  readonly entries: readonly string[];
  /** Limit of the size compressed with gzip, in KiB. */
  readonly budgetKiB?: number;
}

/** Every page downloads this bundle, so it alone has a budget. The budget leaves a quarter of room for new features. */
export const CLIENT_BUNDLE: Bundle = {
  name: 'flotilla/client: connect',
  entries: ["export { connect } from 'flotilla/client';"],
  budgetKiB: 64,
};

const BUNDLES: readonly Bundle[] = [
  { name: 'raft-core', entries: ["export * from '@flotilla/raft-core';"] },
  {
    name: 'client, WebSocket',
    entries: [
      `
       export { FlotillaClient } from '@flotilla/client';
       export { webSocketTransport } from '@flotilla/transport-ws';
       export { systemRuntime } from '@flotilla/runtime/system';`,
    ],
  },
  CLIENT_BUNDLE,
  {
    name: 'cluster node, storage, WebSocket and ports',
    entries: [
      `
       export { ClusterNode, SessionStateMachine } from '@flotilla/cluster';
       export { KvGroups } from '@flotilla/kv';
       export { KvEndpoint } from '@flotilla/kv/endpoint';
       export { openBrowserStorage } from '@flotilla/storage-browser';
       export { hubRendezvous, messagePortTransport } from '@flotilla/transport-message-port';
       export { webSocketTransport } from '@flotilla/transport-ws';
       export { systemRuntime } from '@flotilla/runtime/system';`,
    ],
  },
  {
    name: 'quic-transport-ponyfill',
    entries: ["export { connect } from '@flotilla/quic-transport-ponyfill';"],
  },
  {
    name: 'transport-quic',
    entries: ["export { quicTransport } from '@flotilla/transport-quic/browser';"],
  },
  {
    name: 'playground, page and worker',
    entries: ['../playground/src/main.tsx', '../playground/src/live/node-worker.ts'],
  },
];

/** A bundle with its size. */
export interface WeighedBundle extends BundleSize {
  readonly name: string;
  /** Limit of the size compressed with gzip, in bytes. */
  readonly budget: number | undefined;
}

/** Measures the size of a bundle. */
export async function weighBundle(app: string, { name, entries, budgetKiB }: Bundle): Promise<WeighedBundle> {
  return { name, budget: budgetKiB === undefined ? undefined : budgetKiB * 1_024, ...(await bundleSize(app, entries)) };
}

/** Measures the sizes of all bundles for browsers. */
export function weighBundles(app: string): Promise<readonly WeighedBundle[]> {
  return Promise.all(BUNDLES.map((bundle) => weighBundle(app, bundle)));
}

/** Whether the bundle has a budget and exceeds it. */
export function isOverBudget({ gzip, budget }: WeighedBundle): boolean {
  return budget !== undefined && gzip > budget;
}
