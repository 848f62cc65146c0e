import { noteChecksums, PAGE_BYTES, PageChecksums } from '@flotilla/tenants/internal';
import { expect, test } from 'vitest';
import { RecheckedPages } from './rechecked-pages.js';

test('each check gives the stored checksums, also after a bit has flipped and after the file has grown', () => {
  const [rechecked, file] = [new RecheckedPages(), Uint8Array.from({ length: 4 * PAGE_BYTES }, (_, at) => at % 251)];
  for (const [pages, flipped] of [[3], [3], [3, PAGE_BYTES + 7], [4], [2, 0]] as const) {
    if (flipped !== undefined) file[flipped]! ^= 1;
    const [bytes, quick, plain] = [file.subarray(0, pages * PAGE_BYTES), new PageChecksums(), new PageChecksums()];
    rechecked.note(quick, bytes);
    noteChecksums(plain, { page: 1, bytes });
    expect(quick.sum(pages)).toBe(plain.sum(pages));
  }
});
