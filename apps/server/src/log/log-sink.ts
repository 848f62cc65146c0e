import { fstatSync, write } from 'node:fs';
import { denoHere } from '@flotilla/node/internal';

/** Takes the text of a log. */
export interface LogSink {
  /**
   * Resolves when the text has left the process. Never blocks the process; rejects with the system's error, after which
   * it may be tried again.
   */
  write(text: string): Promise<void>;
}

const STANDARD_ERROR = 2;

/** Standard error, whatever it is connected to. */
export function standardError(): LogSink {
  const deno = denoHere();
  if (deno !== undefined) return { write: (text) => writeAll(text, (bytes) => deno.writeError(bytes)) };
  // A write to a file blocks while its disk does, so that it is given to another thread.
  if (fstatSync(STANDARD_ERROR).isFile()) return { write: (text) => writeAll(text, writeToFile) };
  return stream(process.stderr);
}

/**
 * Pipes, sockets and terminals. Node keeps `process.stderr` usable after an error, such as a pipe whose reader is gone.
 */
function stream(target: NodeJS.WriteStream): LogSink {
  // An error without a listener would end the process; the callback below reports it.
  target.on('error', () => undefined);
  // Node makes terminals blocking. One that is paused (Ctrl-S, a frozen ssh) would then stop the whole server.
  const { _handle: handle } = target as { readonly _handle?: { readonly setBlocking?: (on: boolean) => void } };
  if (target.isTTY) handle?.setBlocking?.(false);
  return {
    write: (text) =>
      new Promise((resolve, reject) => {
        target.write(text, (error) => (error ? reject(error) : resolve()));
      }),
  };
}

async function writeAll(text: string, writeSome: (bytes: Uint8Array) => Promise<number>): Promise<void> {
  const bytes = new TextEncoder().encode(text);
  for (let at = 0; at < bytes.length;) at += await writeSome(bytes.subarray(at));
}

function writeToFile(bytes: Uint8Array): Promise<number> {
  return new Promise((resolve, reject) => {
    write(STANDARD_ERROR, bytes, (error, written) => (error === null ? resolve(written) : reject(error)));
  });
}
