import type { ServerResponse } from 'node:http';

/** The page is self-contained, connects only to this server, and cannot be framed. */
const POLICY =
  "default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; img-src data:; connect-src 'self'; " +
  "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/** Answers with the console: a page that reads `/status` and `/metrics` of this server, and can change nothing. */
export async function sendConsole(response: ServerResponse, isHead: boolean): Promise<void> {
  const { CONSOLE_PAGE } = await import('./console-page.js');
  if (CONSOLE_PAGE === undefined) {
    response.writeHead(404, { 'content-type': 'text/plain; charset=utf-8' });
    response.end('this server runs from sources, and has no console: build it with npm run build\n');
    return;
  }
  response.writeHead(200, {
    'content-type': 'text/html; charset=utf-8',
    'cache-control': 'no-store',
    'content-security-policy': POLICY,
  });
  response.end(isHead ? undefined : CONSOLE_PAGE);
}
