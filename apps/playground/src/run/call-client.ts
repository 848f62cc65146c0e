import type { FlotillaClient } from '@flotilla/client';
import type { CallOutcome, ClientCall } from '@flotilla/console/run/run-event';
import { isFlotillaError } from '@flotilla/errors';

/** Sends a visitor's call by a real client. Resolves to what became of it, whatever that is. */
export async function callClient(
  client: FlotillaClient,
  { operation, key, value }: ClientCall,
  timeoutMs: number | undefined,
): Promise<CallOutcome> {
  const options = timeoutMs === undefined ? {} : { timeoutMs };
  try {
    if (operation === 'get') return { kind: 'answered', value: (await client.get(key, options))?.text() ?? null };
    if (operation === 'put') await client.put(key, value, options);
    else await client.delete(key, options);
    return { kind: 'answered', value: null };
  } catch (error) {
    const isRefused = isFlotillaError(error) && error.outcome === 'definite';
    return { kind: isRefused ? 'refused' : 'unknown', reason: error instanceof Error ? error.message : String(error) };
  }
}
