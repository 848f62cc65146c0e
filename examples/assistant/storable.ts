/** Text from a PDF or a web page can have NUL or half of an emoji, which a database cannot store. */
export function storable(text: string): string {
  return text.replaceAll('\0', '\uFFFD').toWellFormed();
}
