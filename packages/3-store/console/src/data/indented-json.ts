/** A string, an empty object or array, punctuation, or white space. Numbers and words are not matched, and so stay. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g;
/** Deeper levels stay on one line, or the text could grow with the square of its length. */
const DEPTH_MAX = 12;

/**
 * The same JSON with other white space; undefined if the text is not JSON. Printing the parsed value instead would
 * round long numbers, reorder keys and drop repeated ones, and so show what was never stored.
 */
export function indentedJson(text: string): string | undefined {
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }
  let depth = 0;
  const newLine = (indent: number): string => (depth > DEPTH_MAX ? '' : `\n${'  '.repeat(indent)}`);
  return text.replaceAll(TOKEN, (token) => {
    if (token === '{' || token === '[') return token + newLine(++depth);
    if (token === ',') return token + newLine(depth);
    if (token === ':') return ': ';
    if (token !== '}' && token !== ']') return token.startsWith('"') ? token : token.replaceAll(/\s/g, '');
    const end = newLine(depth - 1) + token;
    depth--;
    return end;
  });
}
