// Takes the place of block-folder.ts of @flotilla/bytes in a page's bundle.
export const BLOCK_BYTES = 16;

export function blockFolder() {
  return null;
}
