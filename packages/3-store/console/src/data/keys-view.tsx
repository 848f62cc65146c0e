import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Table } from '../view/table.js';
import type { ApiReader } from './api-reader.js';
import { KeyDialog } from './key-dialog.js';
import { type Pair, readKeyPage } from './key-pages.js';
import { Field, Listing } from './listing.js';
import { durationText } from './shown-text.js';
import { StoredText } from './stored-text.js';

/** Keys by prefix, with value, revision and expiry. A key opens to its whole value. */
export function KeysView({
  api,
  keyspaces,
}: {
  readonly api: ApiReader;
  readonly keyspaces: readonly string[];
}): VNode {
  const [opened, open] = useState<Pair>();
  return (
    <>
      <Listing<Pair, Uint8Array>
        read={(search, start, signal) => readKeyPage(api, search, start, signal)}
        show={(pairs) => (
          <Table
            of="texts"
            titles={['Key', 'Value', 'Revision', 'Expires']}
            rows={pairs.map((pair) => cellsOf(pair, () => open(pair)))}
          />
        )}
        ifEmpty="No keys."
      >
        <Field label="Prefix" name="prefix" placeholder="all keys" />
        <Field label="Keyspace" name="keyspace" placeholder="default" suggestions={keyspaces} />
      </Listing>
      {opened === undefined ? null : <KeyDialog pair={opened} closed={() => open(undefined)} />}
    </>
  );
}

function cellsOf(
  { key, keyBase64, value, valueBase64, modRevision, lease, ttlMs }: Pair,
  open: () => void,
): (VNode | string)[] {
  return [
    <StoredText text={key} base64={keyBase64} open={open} />,
    <StoredText text={value} base64={valueBase64} />,
    String(modRevision),
    lease !== 0 ? 'with its lease' : typeof ttlMs === 'number' ? `in ${durationText(ttlMs)}` : 'never',
  ];
}
