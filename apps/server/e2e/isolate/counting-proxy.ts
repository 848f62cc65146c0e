import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';

/** An HTTP proxy that records what passes through it. */
export interface CountingProxy extends AsyncDisposable {
  readonly url: string;
  /** Method and path of each request. An upgrade to WebSocket arrives as a request too. */
  readonly requests: readonly string[];
}

/** Starts a proxy in front of one server. */
export async function countingProxy(target: string): Promise<CountingProxy> {
  const requests: string[] = [];
  const server = createServer((incoming, outgoing) => {
    const { method, url, headers } = incoming;
    requests.push(`${method} ${url}`);
    const forwarded = request(`${target}${url}`, { method, headers, agent: false }, (answer) => {
      answer.pipe(outgoing.writeHead(answer.statusCode ?? 502, answer.headers));
    });
    incoming.pipe(forwarded).on('error', () => outgoing.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    requests,
    [Symbol.asyncDispose]: async () => await server[Symbol.asyncDispose](),
  };
}
