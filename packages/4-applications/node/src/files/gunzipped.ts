import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { FlotillaError } from '@flotilla/errors';

type Chunks = AsyncGenerator<Uint8Array, void, undefined>;

/** Decompresses a backup that begins as gzip does, and passes anything else on. */
export async function* gunzipped(chunks: Chunks, name: string): Chunks {
  const first = await chunks.next();
  if (first.done === true) return;
  const all = async function* (): Chunks {
    yield first.value;
    yield* chunks;
  };
  try {
    // The first chunk of a pipe may be one byte.
    const isGzip = first.value[0] === 0x1f && (first.value[1] ?? 0x8b) === 0x8b;
    if (!isGzip) return yield* all();
    // A failure destroys the last stream, whose reader gets it.
    yield* pipeline(Readable.from(all(), { objectMode: false }), createGunzip({ chunkSize: 262_144 }), () => undefined);
  } catch (cause) {
    if (cause instanceof FlotillaError) throw cause;
    const reason = `gzip: ${(cause as Error).message}`;
    throw new FlotillaError('StorageCorrupt', {
      message: `the backup ${name} is damaged or incomplete: ${reason}. Use another one`,
      details: { path: name, offset: 0, reason },
      cause,
    });
  } finally {
    await chunks.return();
  }
}
