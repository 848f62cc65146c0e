import { randomUUID } from 'node:crypto';
import { open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { SpoolFile } from '@flotilla/backups/internal';
import { storageError } from '@flotilla/storage-node/internal';

/** @param dataFolder Empty if the program has given the storage. The system's temporary folder then takes its place */
export async function openSpoolFile(dataFolder: string): Promise<SpoolFile> {
  const folder = dataFolder || tmpdir();
  const failed = (operation: 'read' | 'write') => (error: unknown) => {
    throw storageError(operation, folder, error);
  };
  const path = join(folder, `.backup.${randomUUID()}`);
  const file = await open(path, 'wx+', 0o600).catch(failed('write'));
  // Without a name, it disappears however the process ends.
  await rm(path).catch((error: unknown) => file.close().then(() => failed('write')(error)));
  // One call at a time, since a runtime may implement an offset as a seek.
  let last: Promise<unknown> = Promise.resolve();
  function inTurn<T>(call: () => Promise<T>): Promise<T> {
    const result = last.then(call);
    last = result.catch(() => undefined);
    return result;
  }
  let size = 0;
  async function append(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) at += (await file.write(bytes, at, bytes.length - at, size + at)).bytesWritten;
    size += bytes.length;
  }
  async function read(offset: number, length: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(length);
    return bytes.subarray(0, (await file.read(bytes, 0, length, offset)).bytesRead);
  }
  return {
    append: (bytes) => inTurn(() => append(bytes)).catch(failed('write')),
    read: (offset, length) => inTurn(() => read(offset, length)).catch(failed('read')),
    close: () => inTurn(() => file.close()),
  };
}
