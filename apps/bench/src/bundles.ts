import { fileURLToPath } from 'node:url';
import { brotliCompressSync, constants, gzipSync } from 'node:zlib';
import { build, type BuildOptions } from 'esbuild';
import type { Measurement } from './figures/measurement.js';

/** The folder of this app, from both `src` and `dist`. */
const APP = fileURLToPath(new URL('../', import.meta.url));

/** Builds from the sources of our packages, as an application would, so that the result is never outdated. */
const OPTIONS = {
  bundle: true,
  minify: true,
  outdir: 'out',
  write: false,
  format: 'esm',
  platform: 'browser',
  target: 'es2024',
  conditions: ['@flotilla/source', 'browser'],
  jsx: 'automatic',
  jsxImportSource: 'preact',
  logLevel: 'error',
} as const satisfies BuildOptions;

/** A bundle for browsers. */
interface Bundle {
  readonly name: string;
  /** The modules to bundle: a source text, or a path relative to this app's folder. */
  readonly entries: readonly string[];
  /** Limit of the size compressed with gzip, in KiB. */
  readonly budgetKiB?: number;
}

/** Every page downloads this bundle, so it alone has a budget. */
export const CLIENT_BUNDLE: Required<Bundle> = {
  name: 'flotilla/client: connect',
  entries: ["export { connect } from 'flotilla/client';"],
  budgetKiB: 130,
};

const ALL: readonly Bundle[] = [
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
       export { KvGroups } from '@flotilla/kv/internal';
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

export const BUNDLES: Measurement = {
  name: 'bundles',
  description: 'Prints the sizes of the bundles for browsers.',
  flags: {},
  measure: async () => {
    const rows = ALL.map(async (bundle) => ({
      bundle: bundle.name,
      ...(await sizeKiB(bundle)),
      budget: bundle.budgetKiB ?? null,
    }));
    return { rows: await Promise.all(rows), notes: ['Sizes in KiB. The budget applies to gzip.'] };
  },
};

/** The total size of the entries, each bundled separately. */
export async function sizeKiB({ entries }: Bundle): Promise<Record<'minified' | 'gzip' | 'brotli', number>> {
  const size = { minified: 0, gzip: 0, brotli: 0 };
  for (const entry of entries) {
    const isSource = entry.trimStart().startsWith('export');
    const input = isSource ? { stdin: { contents: entry, resolveDir: APP } } : { entryPoints: [entry] };
    const { outputFiles } = await build({ ...OPTIONS, ...input, absWorkingDir: APP });
    for (const { contents } of outputFiles) {
      size.minified += contents.length / 1_024;
      size.gzip += gzipSync(contents, { level: 9 }).length / 1_024;
      size.brotli += brotliCompressSync(contents, { params: { [constants.BROTLI_PARAM_QUALITY]: 11 } }).length / 1_024;
    }
  }
  return size;
}
