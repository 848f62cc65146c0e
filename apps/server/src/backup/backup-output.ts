import { fstatSync, type Stats } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { sep } from 'node:path';
import type { Writable } from 'node:stream';
import { isatty } from 'node:tty';
import { createGzip } from 'node:zlib';
import { openError, transferError, unusable } from '@flotilla/node/internal';
import { AtomicFile } from '../files/atomic-file.js';

/** Where a backup is written. Disposing of a file before `publish` leaves nothing. */
export interface BackupOutput extends AsyncDisposable {
  write(bytes: Uint8Array): Promise<void>;
  /** Drops what is behind the first `length` bytes. A stream cannot. */
  cut?(length: number): Promise<void>;
  publish(): Promise<void>;
}

/** An opened output. `kind` is `stream` for a pipe or a device other than standard output. */
export interface OpenedOutput {
  readonly output: BackupOutput;
  readonly kind: 'file' | 'stream' | 'stdout';
}

const STDOUT_PATH = /^(-|\/dev\/stdout|\/dev\/fd\/1|\/proc\/self\/fd\/1)$/;
/** These stand for an open descriptor, also if that is a regular file. */
const DESCRIPTOR_PATH = /^\/(dev\/(fd\/|stderr$)|proc\/[^/]+\/fd\/)/;
const TERMINAL = 'it is a terminal, and a backup is binary. Redirect it, or give the name of a file';

/**
 * Opens a file, a pipe or a device; `-` is standard output. A named pipe waits for its reader.
 *
 * @throws InvalidArgument if the name is unusable; StorageFailed
 */
export async function openBackupOutput(
  path: string,
  { overwrite, gzip }: { readonly overwrite: boolean; readonly gzip: boolean },
): Promise<OpenedOutput> {
  try {
    const { output, kind } = await openPlain(path, overwrite);
    return { output: gzip ? gzipped(output) : output, kind };
  } catch (error) {
    throw openError('write', path, error);
  }
}

async function openPlain(path: string, overwrite: boolean): Promise<OpenedOutput> {
  const found = path === '-' ? undefined : await stat(path).catch(() => undefined);
  if (STDOUT_PATH.test(path) || (found !== undefined && isStdout(found))) {
    if (isatty(1)) throw unusable('write', 'standard output', TERMINAL);
    // Other commands end quietly when their reader goes. Here that is a failure, which `write` reports.
    process.stdout.removeAllListeners('error').on('error', () => undefined);
    const done = (): Promise<void> => Promise.resolve();
    const write = (bytes: Uint8Array): Promise<void> =>
      writeTo(process.stdout, bytes).catch((error: unknown) => {
        throw transferError('write', 'standard output', error);
      });
    return { kind: 'stdout', output: { write, publish: done, [Symbol.asyncDispose]: done } };
  }
  if (found?.isDirectory() === true || path === '' || path.endsWith(sep) || path.endsWith('/')) {
    throw unusable('write', path || '""', 'it names a folder. Give the name of a file');
  }
  if (found?.isBlockDevice() === true) throw unusable('write', path, 'it is a disk. Give the name of a file');
  const isFile = (found === undefined || found.isFile()) && !DESCRIPTOR_PATH.test(path);
  if (isFile) return { kind: 'file', output: await AtomicFile.create(path, overwrite) };
  return { kind: 'stream', output: await openStream(path) };
}

/** Standard output may have other names, such as a link to /dev/stdout. Inode 0 means that the system has none. */
function isStdout(found: Stats): boolean {
  const { dev, ino } = fstatSync(1);
  return !found.isCharacterDevice() && ino > 0 && found.ino === ino && found.dev === dev;
}

async function openStream(path: string): Promise<BackupOutput> {
  const handle = await open(path, 'a');
  const close = (): Promise<void> => handle.close();
  if (isatty(handle.fd)) {
    await close();
    throw unusable('write', path, TERMINAL);
  }
  const write = async (bytes: Uint8Array): Promise<void> => {
    try {
      for (let at = 0; at < bytes.length;) at += (await handle.write(bytes, at, bytes.length - at)).bytesWritten;
    } catch (error) {
      throw transferError('write', path, error);
    }
  };
  return { write, publish: close, [Symbol.asyncDispose]: close };
}

function gzipped(output: BackupOutput): BackupOutput {
  const gzip = createGzip({ chunkSize: 262_144 });
  const copied = (async (): Promise<void> => {
    for await (const chunk of gzip) await output.write(chunk as Uint8Array);
  })();
  // `write` and `publish` report the failure.
  const ended = copied.catch(() => undefined);
  return {
    write: (bytes) => Promise.race([copied, writeTo(gzip, bytes).catch(() => copied)]),
    publish: async () => {
      gzip.end();
      await copied;
      await output.publish();
    },
    [Symbol.asyncDispose]: async () => {
      gzip.destroy();
      await ended;
      await output[Symbol.asyncDispose]();
    },
  };
}

function writeTo(stream: Writable, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    stream.write(bytes, (error) => (error ? reject(error) : resolve()));
  });
}
