import { crc32c, utf8Encode } from '@flotilla/bytes/internal';

/** A string, a comment, a word, or any other sign. */
const TOKEN = /(["'`])(?:\\.|(?!\1)[^\\])*\1|\/\/.*|\/\*[^]*?\*\/|[\w$]+|=>|\S/g;

/**
 * Changes when the function is edited. It ignores spaces, comments, quotes, optional signs and the name of the
 * parameter, but not all that bundlers and runtimes change. So it is just the first choice for the id of a new
 * version. Stored indexes have it as their id, so it must stay as it is.
 */
export function signatureOf(name: string, version: number, valueOf: (state: never) => unknown): string {
  const tokens = (String(valueOf).match(TOKEN) ?? []).filter((token) => !/^(\/[/*]|;$)/.test(token));
  const first = tokens[1] === '=>' ? tokens[0] : tokens[tokens.indexOf('(') + 1];
  const parameter = /^[\w$]/.test(first ?? '') ? first : undefined;
  const text = tokens
    .map((token, at) => (token === parameter && tokens[at - 1] !== '.' ? '_' : token.replace(/^["'`]([^]*).$/, '"$1"')))
    .join(' ')
    .replaceAll(/ ,(?= [)\]}])/g, '')
    .replaceAll(/\( ([\w$]+(?: \. [\w$]+)*) \)/g, '$1');
  return checksumOf(`${name} ${version} ${text}`);
}

/** Eight hexadecimal digits. */
export function checksumOf(text: string): string {
  return crc32c(utf8Encode(text.toWellFormed())).toString(16).padStart(8, '0');
}
