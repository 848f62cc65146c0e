import { printable } from '@flotilla/node/internal';

/** A command that can be pasted into a POSIX shell, in which each word stays one word. It has no control characters. */
export function shellWords(words: readonly string[]): string {
  return words.map(shellWord).join(' ');
}

function shellWord(word: string): string {
  // zsh expands a word that begins with "=".
  if (/^(?!=)[\w./:,@+=-]+$/.test(word)) return word;
  if (printable(word) === word) return `'${word.replaceAll("'", "'\\''")}'`;
  return `$'${word.replaceAll(/[^\w ./:,@+=-]/gu, octalBytes)}'`;
}

/** Three digits each, so that a digit after them is not taken for one of theirs. */
function octalBytes(character: string): string {
  return Array.from(new TextEncoder().encode(character), (byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');
}

/** The words for keys at the end of a command. A key that begins with a dash would be taken for a flag. */
export function keyWords(keys: readonly string[]): readonly string[] {
  return keys.some((key) => key.startsWith('-')) ? ['--', ...keys] : keys;
}
