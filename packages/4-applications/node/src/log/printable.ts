/** Control characters, line separators, and marks that change the direction of writing. */
const CONTROLS = /[\u0000-\u001F\u007F-\u009F\u061C\u200E\u200F\u2028-\u202E\u2066-\u2069\uFEFF]/g;

/** Text on one line that a terminal only displays: control characters are escaped as in JSON. Idempotent. */
export function printable(text: string): string {
  return text.replaceAll(CONTROLS, (character) =>
    character < ' '
      ? JSON.stringify(character).slice(1, -1)
      : `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/**
 * JSON that a terminal only displays. `JSON.stringify` alone leaves DEL, C1 controls and direction marks as they are.
 */
export function printableJson(value: unknown): string {
  return printable(JSON.stringify(value) ?? 'null');
}
