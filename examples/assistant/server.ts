// One member, on Node or Deno. Usage: server.ts for a cluster of one, or server.ts NUMBER for one of three.
import { randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import process from 'node:process';
import { betterAuth } from 'better-auth';
import { fromNodeHeaders, toNodeHandler } from 'better-auth/node';
import { replicate } from 'flotilla';
import { defineDatabase } from 'flotilla/sqlite';
import { createTokenKey, signToken, type TokenKeyPair } from 'flotilla/tokens';
import * as accounts from './accounts.ts';
import * as chat from './chat.ts';
import { dialectOf } from './dialect.ts';
import { effects } from './effects.ts';
import { modelName } from './model.ts';

/** The answer to `/token`. */
export type Login = { user: string; email: string; token: string; servers: string[]; modelName: string };

const BODY_BYTES_MAX = 16 * 1024;
const FILES: Record<string, { path: URL | string; type: string }> = {
  '/': { path: new URL('index.html', import.meta.url), type: 'text/html' },
  '/page.js': { path: 'data/page.js', type: 'text/javascript' },
};

const [number] = process.argv.slice(2);
if (number !== undefined && !/^[123]$/.test(number)) throw new Error('The number of a member is 1, 2 or 3.');
const [id, ids] = number === undefined ? [1, [1]] : [Number(number), [1, 2, 3]];
const base = Number(process.env['BASE_PORT'] ?? 7_650);
const memberAddress = (of: number): string => `ws://127.0.0.1:${base + of}`;
const pagesAddress = (of: number): string => `ws://127.0.0.1:${base + 3 + of}`;
const httpPort = (of: number): number => base + 6 + of;
const origins = ids.flatMap((of) => [`http://127.0.0.1:${httpPort(of)}`, `http://localhost:${httpPort(of)}`]);
const ownOrigin = `http://127.0.0.1:${httpPort(id)}`;

const member = await replicate({
  machines: {
    chat: defineDatabase({ ...chat, effects, module: new URL('chat.ts', import.meta.url) }),
    accounts: defineDatabase({ ...accounts, module: new URL('accounts.ts', import.meta.url) }),
  },
  folder: `data/${number ?? 'single'}`,
  listen: memberAddress(id),
  seeds: ids.map(memberAddress),
  founders: ids.length,
  listenPages: pagesAddress(id),
  allowedOrigins: origins,
});
// The folder has secrets. The rule is written here, since npm leaves a .gitignore out of a package.
await writeFile('data/.gitignore', '*\n');

// A call waits only ten seconds, and the other members may start much later.
await member.ready();
const allAccounts = member.machine('accounts').of('all');
const tokenKey = JSON.parse(
  await allAccounts.agreeOnSecret('token key', JSON.stringify(await createTokenKey())),
) as TokenKeyPair;
await (await member.client()).admin.tokens.addKey(tokenKey.publicKey);

const auth = betterAuth({
  database: { dialect: dialectOf(allAccounts), type: 'sqlite' },
  baseURL: ownOrigin,
  trustedOrigins: origins,
  secret: await allAccounts.agreeOnSecret('cookies', randomBytes(32).toString('hex')),
  emailAndPassword: { enabled: true },
  telemetry: { enabled: false },
});
const serveAuth = toNodeHandler(auth);

/** The token reaches only the chat of the user who is signed in. */
async function logIn({ headers }: IncomingMessage, response: ServerResponse): Promise<Login | undefined> {
  const found = await auth.api.getSession({ headers: fromNodeHeaders(headers), returnHeaders: true });
  // Each use extends the session, and its cookie must last as long.
  response.setHeader('set-cookie', found.headers.getSetCookie());
  const session = found.response;
  if (session === null) return undefined;
  const { id: user, email } = session.user;
  const grants = [{ machine: 'chat', key: user, commands: ['ask', 'stop'], queries: ['view'] }];
  const token = await signToken(tokenKey.privateKey, { subject: user, grants });
  return { user, email, token, servers: ids.map(pagesAddress), modelName };
}

async function serve(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
  const send = (status: number, type: string, text: string): unknown =>
    response.writeHead(status, { 'content-type': `${type}; charset=utf-8`, 'cache-control': 'no-store' }).end(text);
  const [path = ''] = (request.url ?? '').split('?');
  if ('transfer-encoding' in request.headers || Number(request.headers['content-length']) > BODY_BYTES_MAX)
    return send(413, 'text/plain', `A request needs a Content-Length of at most ${BODY_BYTES_MAX}.`);
  if (path.startsWith('/api/auth/')) return serveAuth(request, response);
  if (path === '/token' && request.method === 'POST')
    return send(200, 'application/json', JSON.stringify((await logIn(request, response)) ?? null));
  const file = FILES[path];
  if (file === undefined) return send(404, 'text/plain', 'Not found.');
  return send(200, file.type, await readFile(file.path, 'utf8'));
}

const server = createServer((request, response) => {
  serve(request, response).catch((error: unknown) => {
    console.error(error);
    if (!response.headersSent) response.writeHead(500, { 'content-type': 'text/plain' });
    response.end('The server has failed. Try again.');
  });
});
server.listen(httpPort(id), '127.0.0.1', () => console.log(`Open ${ownOrigin} (${modelName})`));

await new Promise((resolve) => process.once('SIGINT', resolve).once('SIGTERM', resolve));
server.close();
await member.stop();
process.exit();
