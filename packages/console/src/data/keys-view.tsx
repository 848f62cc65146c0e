import type { VNode } from 'preact';
import type { ApiReader } from './api-reader.js';
import { type Pair, readKeyPage } from './key-pages.js';
import { Field, Listing, Rows } from './listing.js';
import { durationText } from './shown-text.js';
import { StoredText } from './stored-text.js';

/** Keys by prefix, with value, revision and expiry. */
export function KeysView({
  api,
  keyspaces,
}: {
  readonly api: ApiReader;
  readonly keyspaces: readonly string[];
}): VNode {
  return (
    <Listing<Pair, Uint8Array>
      read={(search, start, signal) => readKeyPage(api, search, start, signal)}
      show={(pairs) => <Rows titles={['Key', 'Value', 'Revision', 'Expires']} rows={pairs.map(cellsOf)} />}
      ifEmpty="No keys."
    >
      <Field label="Prefix" name="prefix" placeholder="all keys" />
      <Field label="Keyspace" name="keyspace" placeholder="default" suggestions={keyspaces} />
    </Listing>
  );
}

function cellsOf({ key, keyBase64, value, valueBase64, modRevision, lease, ttlMs }: Pair): (VNode | string)[] {
  return [
    <StoredText text={key} base64={keyBase64} />,
    <StoredText text={value} base64={valueBase64} />,
    String(modRevision),
    lease !== 0 ? 'with its lease' : typeof ttlMs === 'number' ? `in ${durationText(ttlMs)}` : 'never',
  ];
}
