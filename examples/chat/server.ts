// The application's server: it delivers the page and signs tokens, and never connects to the cluster.
// Usage: node server.ts KEY_FILE [PORT] [TOKEN_SECONDS]
import { createHash, randomUUID } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { build } from 'esbuild';
import { signToken } from 'flotilla/tokens';

const [keyFile = 'token-key.json', port = '7400', tokenSeconds = '600'] = process.argv.slice(2);
const privateKey = readFileSync(keyFile, 'utf8');

function tokenFor(subject: string): Promise<string> {
  return signToken(privateKey, {
    subject,
    grants: [
      { keyspace: 'chat', prefix: '', allow: ['read'] },
      { keyspace: 'chat', prefix: `${subject}/`, allow: ['write'] },
    ],
    ttlMs: Number(tokenSeconds) * 1_000,
    limits: { writesPerSecond: 10, writeBytes: 4_096 },
  });
}

/** Stands for your login. Here a visitor is a secret cookie, and its hash is their name. */
function visitorOf(request: IncomingMessage, response: ServerResponse): string {
  const secret = /(?:^|; )visitor=([\w-]+)/.exec(request.headers.cookie ?? '')?.[1] ?? randomUUID();
  response.setHeader('set-cookie', `visitor=${secret}; HttpOnly; SameSite=Strict; Max-Age=2592000`);
  return createHash('sha256').update(secret).digest('hex').slice(0, 16);
}

/** `flotilla token revoke` ends the tokens that a visitor has. This list keeps them from getting new ones. */
function isBanned(subject: string): boolean {
  return existsSync('banned.txt') && readFileSync('banned.txt', 'utf8').split(/\s+/).includes(subject);
}

const { outputFiles } = await build({
  entryPoints: [`${import.meta.dirname}/main.ts`],
  bundle: true,
  format: 'esm',
  write: false,
  // Use the built package, as an application does. tsconfig.json points to the sources.
  tsconfigRaw: {},
  logLevel: 'error',
});
const files = new Map([
  ['/', { type: 'text/html', body: readFileSync(`${import.meta.dirname}/index.html`, 'utf8') }],
  ['/style.css', { type: 'text/css', body: readFileSync(`${import.meta.dirname}/style.css`, 'utf8') }],
  ['/main.js', { type: 'text/javascript', body: outputFiles[0]?.text }],
]);

async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const file = files.get(request.url?.split('?')[0] ?? '');
  if (file !== undefined) {
    response.writeHead(200, { 'content-type': `${file.type}; charset=utf-8` }).end(file.body);
  } else if (request.url === '/token' && request.method === 'POST') {
    const subject = visitorOf(request, response);
    if (isBanned(subject)) return void response.writeHead(403).end('You are banned from this room.');
    const body = JSON.stringify({ subject, token: await tokenFor(subject) });
    response.writeHead(200, { 'content-type': 'application/json', 'cache-control': 'no-store' }).end(body);
  } else {
    response.writeHead(404).end();
  }
}

// A wrong key file fails here, and not at the first visit.
await tokenFor('nobody');
const server = createServer((request, response) => {
  answer(request, response).catch((error: unknown) => {
    console.error(error);
    response.writeHead(500).end();
  });
}).listen(Number(port), '127.0.0.1', () => {
  console.log(`The chat is at http://localhost:${(server.address() as AddressInfo).port}/. Ctrl-C stops the server.`);
});
