const strict = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Control characters, among them the ends of lines, and marks that turn the direction of writing. */
const INVISIBLE = /[\u0000-\u001F\u007F-\u009F\u2028-\u202E\u2066-\u2069\uFEFF]/g;

/**
 * Encodes bytes reversibly as one line. Plain UTF-8 stays as it is. Text with control characters, or that resembles
 * another form, becomes a JSON string. Other bytes get the prefix `base64:`.
 */
export function textOf(bytes: Uint8Array): string {
  const text = asUtf8(bytes);
  if (text === undefined) return `base64:${Buffer.from(bytes).toString('base64')}`;
  return text.search(INVISIBLE) === -1 && !/^(?:"|base64:)/.test(text) ? text : quoted(text);
}

/** Text as a JSON string without characters that a terminal obeys. */
function quoted(text: string): string {
  return JSON.stringify(text).replaceAll(
    INVISIBLE,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** A field for JSON: `name` where the bytes are UTF-8, else `nameBase64`. */
export function jsonField(name: string, bytes: Uint8Array): Readonly<Record<string, string>> {
  const text = asUtf8(bytes);
  return text === undefined ? { [`${name}Base64`]: Buffer.from(bytes).toString('base64') } : { [name]: text };
}

function asUtf8(bytes: Uint8Array): string | undefined {
  try {
    return strict.decode(bytes);
  } catch {
    // Not UTF-8: the caller has another form for that.
    return undefined;
  }
}
