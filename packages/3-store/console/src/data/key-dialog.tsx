import type { VNode } from 'preact';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { indentedJson } from './indented-json.js';
import type { Pair } from './key-pages.js';
import { bytesOf, sizeText } from './shown-text.js';
import { StoredText } from './stored-text.js';

const VALUE_PREVIEW_CHARACTERS = 20_000;

/** One key with its value, as its page of the listing has read them. */
export function KeyDialog({ pair, closed }: { readonly pair: Pair; readonly closed: () => void }): VNode {
  const { key, keyBase64, value, valueBase64, version, createRevision, modRevision } = pair;
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const json = useMemo(() => (value === undefined ? undefined : indentedJson(value)), [value]);
  const kind = value === undefined ? 'Bytes' : json === undefined ? 'Text' : 'JSON';
  return (
    <dialog ref={dialog} class="card" aria-label="Key" onClose={closed}>
      <form method="dialog">
        <h2>
          <StoredText text={key} base64={keyBase64} />
        </h2>
        <button>Close</button>
      </form>
      <p class="note">
        {kind}, {sizeText(bytesOf(value, valueBase64).length)} · version {version} · created at revision{' '}
        {createRevision}, last written at {modRevision}
      </p>
      <div class="state">
        <StoredText text={json ?? value} base64={valueBase64} previewCharacters={VALUE_PREVIEW_CHARACTERS} />
      </div>
    </dialog>
  );
}
