import type { IncomingMessage } from 'node:http';

/** The path and query of a request. Its target may also be a whole URL (RFC 9112, 3.2.2). */
export function targetOf({ url = '/' }: IncomingMessage): string {
  return url.startsWith('/') ? url : url.replace(/^https?:\/\/[^/?]*/i, '');
}
