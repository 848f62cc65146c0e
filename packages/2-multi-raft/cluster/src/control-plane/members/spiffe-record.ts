import type { MetadataEntry } from '../metadata/metadata-entry.js';
import type { MetadataState } from '../metadata/metadata-state.js';

/**
 * The entry that puts a node's SPIFFE id on record, if one is due. The server that admits a node proposes it. A node
 * proposes its own if it is a founder, or has joined before it had SPIFFE settings.
 */
export function recordOfId(state: MetadataState, node: number, id: string | undefined): MetadataEntry | undefined {
  if (id === undefined || state.spiffeIds.has(node)) return undefined;
  return state.access.certificates.has(id) ? undefined : { kind: 'access', change: { kind: 'record-id', node, id } };
}
