/** What the X.509-SVID rules need of a certificate. `node:crypto` shows neither the key usage nor the plain CA flag. */
export interface CertificateExtensions {
  /** The alternative names that are URIs. */
  readonly uris: readonly string[];
  readonly isAuthority: boolean;
  /** The first eight bits of the key usage (RFC 5280, 4.2.1.3); 0 without the extension. */
  readonly keyUsage: number;
}

interface Element {
  readonly tag: number;
  readonly content: Uint8Array;
}

const Tag = { boolean: 0x01, uri: 0x86, extensions: 0xa3 } as const;
/** Object identifiers in DER, as hexadecimal digits. */
const Extension = { keyUsage: '551d0f', alternativeNames: '551d11', basicConstraints: '551d13' } as const;

/** Reads a certificate in DER. What is missing or malformed counts as absent. */
export function certificateExtensions(der: Uint8Array): CertificateExtensions {
  const [signed] = childrenOf(elementsOf(der)[0]);
  const [list] = childrenOf(childrenOf(signed).find(({ tag }) => tag === Tag.extensions));
  const extensions = childrenOf(list).map(childrenOf);
  const valuesOf = (id: string): Element[] =>
    extensions
      .filter(([name]) => Buffer.from(name?.content ?? []).toString('hex') === id)
      .flatMap((fields) => childrenOf(fields.at(-1)));
  return {
    uris: valuesOf(Extension.alternativeNames)
      .flatMap(childrenOf)
      .filter(({ tag }) => tag === Tag.uri)
      .map(({ content }) => Buffer.from(content).toString('latin1')),
    isAuthority: valuesOf(Extension.basicConstraints)
      .flatMap(childrenOf)
      .some(({ tag, content }) => tag === Tag.boolean && content[0] !== 0),
    // A bit string begins with the number of its unused bits.
    keyUsage: valuesOf(Extension.keyUsage)[0]?.content[1] ?? 0,
  };
}

function childrenOf(parent: Element | undefined): Element[] {
  return parent === undefined ? [] : elementsOf(parent.content);
}

/** Splits bytes into tags and contents (X.690, 8.1). Returns none unless all are well-formed. */
function elementsOf(bytes: Uint8Array): Element[] {
  const elements: Element[] = [];
  for (let at = 0; at < bytes.length;) {
    const [tag = 0, size = 0] = bytes.subarray(at, at + 2);
    const isLong = size >= 0x80;
    const start = at + 2 + (isLong ? size - 0x80 : 0);
    at = start + (isLong ? bytes.subarray(at + 2, start).reduce((sum, byte) => sum * 256 + byte, 0) : size);
    if (size === 0x80 || at > bytes.length) return [];
    elements.push({ tag, content: bytes.subarray(start, at) });
  }
  return elements;
}
