import { type FileHandle as SystemHandle, mkdtemp, open, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { BlockingWrites } from './blocking-writes.js';
import { NodeFileHandle } from './node-file-handle.js';

/** A fake file that records when it is written, and accepts two bytes at a time. */
function notingFile(story: string[]): SystemHandle {
  const write = (bytes: Uint8Array, offset: number, length: number, position: number) => {
    story.push(`${bytes.subarray(offset, offset + 2).join()} at ${position}`);
    return Promise.resolve({ bytesWritten: Math.min(2, length), buffer: bytes });
  };
  return { write } as unknown as SystemHandle;
}

test('a write that may block starts after the microtasks of its turn', async () => {
  const story: string[] = [];
  const writing = new NodeFileHandle('file', notingFile(story), false, new BlockingWrites()).writeAt(
    8,
    Uint8Array.of(1, 2, 3),
  );
  for (let round = 0; round < 50; round++) await undefined;
  story.push('sent');
  await writing;
  expect(story).toEqual(['sent', '1,2 at 8', '3 at 10']);
});

test('closing a file waits for its write, and a failed write is a storage error', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'flotilla-'));
  const path = join(folder, 'file');
  try {
    const writable = new NodeFileHandle(path, await open(path, 'w'), false);
    const story: string[] = [];
    void writable.writeAt(0, new Uint8Array(8_000_000)).then(() => story.push('written'));
    await writable.close();
    expect(story).toEqual(['written']);
    await using readOnly = new NodeFileHandle(path, await open(path, 'r'), false);
    await expect(readOnly.writeAt(0, Uint8Array.of(1))).rejects.toMatchObject({ code: 'StorageFailed' });
  } finally {
    await rm(folder, { recursive: true });
  }
});

test('a blocking write lands at its position, and its failure is a storage error', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'flotilla-'));
  const path = join(folder, 'file');
  const always = Object.assign(new BlockingWrites(), { admit: () => true });
  try {
    await using writable = new NodeFileHandle(path, await open(path, 'w'), false, always);
    await writable.writeAt(2, Uint8Array.of(9, 1, 2).subarray(1));
    expect([...(await readFile(path))]).toEqual([0, 0, 1, 2]);
    await using readOnly = new NodeFileHandle(path, await open(path, 'r'), false, always);
    await expect(readOnly.writeAt(0, Uint8Array.of(1))).rejects.toMatchObject({ code: 'StorageFailed' });
  } finally {
    await rm(folder, { recursive: true });
  }
});
