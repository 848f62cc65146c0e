import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { bytesOf, printable, sizeText } from './shown-text.js';

const PREVIEW_CHARACTERS = 160;

/** A key, name or value of the user's. It is always text, and a long one is cut until the reader asks for it. */
export function StoredText(props: {
  readonly text: string | undefined;
  /** Its bytes, if they are not UTF-8. */
  readonly base64?: string | undefined;
  readonly previewCharacters?: number;
  /** Makes the text a button. */
  readonly open?: () => void;
}): VNode {
  const { text, base64 = '', previewCharacters = PREVIEW_CHARACTERS, open } = props;
  const [isWhole, setWhole] = useState(false);
  const all = text ?? base64;
  const isLong = all.length > previewCharacters;
  if (all === '') return <span class="note">empty</span>;
  const code = (
    <code class={isWhole ? 'stored whole' : 'stored'}>
      {printable(isLong && !isWhole ? `${all.slice(0, previewCharacters)}…` : all)}
    </code>
  );
  return (
    <span>
      {text === undefined ? <span class="note">base64 </span> : null}
      {open === undefined ? (
        code
      ) : (
        <button type="button" class="link" onClick={open}>
          {code}
        </button>
      )}{' '}
      {isLong ? (
        <button type="button" class="link" onClick={() => setWhole(!isWhole)}>
          {isWhole ? 'less' : `all ${sizeText(bytesOf(text, base64).length)}`}
        </button>
      ) : null}
    </span>
  );
}
