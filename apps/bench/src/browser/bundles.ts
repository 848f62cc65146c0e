import { bundleSize, type BundleSize } from './bundle.js';

/** A bundle for browsers with its limit. */
interface Bundle {
  readonly name: string;
  /** The modules to bundle: a source text, or a path relative to this app's folder. */
  readonly entries: readonly string[];
  /** Limit of the size compressed with gzip, in KiB. */
  readonly budgetKiB: number;
}

const BUNDLES: readonly Bundle[] = [
  { name: 'raft-core', entries: ["export * from '@flotilla/raft-core';"], budgetKiB: 20 },
  {
    name: 'client, WebSocket',
    entries: [
      `
       export { FlotillaClient } from '@flotilla/client';
       export { webSocketTransport } from '@flotilla/transport-ws';
       export { systemRuntime } from '@flotilla/runtime/system';`,
    ],
    budgetKiB: 52,
  },
  { name: 'flotilla/client: connect', entries: ["export { connect } from 'flotilla/client';"], budgetKiB: 48 },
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
    budgetKiB: 180,
  },
  {
    name: 'quic-transport-ponyfill',
    entries: ["export { connect } from '@flotilla/quic-transport-ponyfill';"],
    budgetKiB: 16,
  },
  {
    name: 'transport-quic',
    entries: ["export { quicTransport } from '@flotilla/transport-quic/browser';"],
    budgetKiB: 36,
  },
  {
    name: 'playground, page and worker',
    entries: ['../playground/src/main.tsx', '../playground/src/live/node-worker.ts'],
    budgetKiB: 272,
  },
];

/** A bundle with its size. */
export interface WeighedBundle extends BundleSize {
  readonly name: string;
  /** Limit of the size compressed with gzip, in bytes. */
  readonly budget: number;
}

/** Measures the sizes of all bundles for browsers. */
export async function weighBundles(app: string): Promise<readonly WeighedBundle[]> {
  const weighed: WeighedBundle[] = [];
  for (const { name, entries, budgetKiB } of BUNDLES) {
    weighed.push({ name, budget: budgetKiB * 1_024, ...(await bundleSize(app, entries)) });
  }
  return weighed;
}
