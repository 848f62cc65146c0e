/** A command that can be pasted into a POSIX shell, in which each word stays one word. */
export function shellWords(words: readonly string[]): string {
  return words.map((word) => (/^[\w./:,@+=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)).join(' ');
}
