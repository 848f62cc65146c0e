// Two databases may each have a tenant `acme`. Below its API, Flotilla therefore names a tenant by a qualified key,
// which also has the name of its database. For the database `default` it is the plain key.
import { blob, type Codec, concat, convert, utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { DEFAULT_MACHINE, MACHINE_NAME } from './machine-keys.js';

/** No key can begin with these: half of a surrogate pair, and in stored form a byte that UTF-8 does not have. */
const MARK = { text: '\ud800', byte: 0xff };

/** @param key Empty for the tenant without one */
export function qualifiedKey(database: string, key: string): string {
  return database === DEFAULT_MACHINE ? key : `${MARK.text}${database}/${key}`;
}

export function partsOfQualifiedKey(qualified: string): { readonly database: string; readonly key: string } {
  if (!qualified.startsWith(MARK.text) || qualified.slice(0, 2).isWellFormed())
    return { database: DEFAULT_MACHINE, key: qualified };
  const slash = qualified.indexOf('/');
  return { database: qualified.slice(1, slash), key: qualified.slice(slash + 1) };
}

/** The key in UTF-8. For a named database, the byte 0xff, its name and a slash come first. */
export const QUALIFIED_KEY: Codec<string> = /* @__PURE__ */ convert(
  /* @__PURE__ */ blob(),
  (bytes, reader) => {
    const isNamed = bytes[0] === MARK.byte;
    const text = textOf(bytes.subarray(isNamed ? 1 : 0)) ?? reader.fail('a key is not UTF-8');
    if (!isNamed) return text;
    const name = text.slice(0, Math.max(0, text.indexOf('/')));
    return MACHINE_NAME.holds(name) && name !== DEFAULT_MACHINE ? MARK.text + text : reader.fail('invalid database');
  },
  (qualified) =>
    partsOfQualifiedKey(qualified).database === DEFAULT_MACHINE
      ? utf8Encode(qualified)
      : concat([Uint8Array.of(MARK.byte), utf8Encode(qualified.slice(1))]),
);

function textOf(bytes: Uint8Array): string | undefined {
  try {
    return utf8Decode(bytes);
  } catch {
    return undefined;
  }
}
