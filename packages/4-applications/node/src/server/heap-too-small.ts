import { FlotillaError } from '@flotilla/errors';
import type { HostMemory } from '@flotilla/runtime';

const MIB = 1_048_576;

/**
 * The error of a server whose data has outgrown the heap of its process. It names a flag for a heap of `advisedMiB`.
 */
export function heapTooSmall(
  { heapLimitBytes, heapUsedBytes }: HostMemory,
  advisedMiB: number = Math.ceil((2 * heapLimitBytes) / MIB),
): FlotillaError<'QuotaExceeded'> {
  const flag = `--max-old-space-size=${advisedMiB}`;
  const setting = 'deno' in process.versions ? `deno run --v8-flags=${flag}` : `NODE_OPTIONS=${flag}`;
  return new FlotillaError('QuotaExceeded', {
    message:
      `the data does not fit the heap of ${Math.floor(heapLimitBytes / MIB)} MiB. Start the server with ${setting} and no other heap limit ` +
      '(on a computer or container that has the memory), then delete what is not needed',
    details: { quota: 'heap', used: heapUsedBytes, limit: heapLimitBytes },
  });
}
