// One of three members, on Node or Deno. Usage: server.ts NUMBER [BASE_PORT]
import { readFile, writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage } from 'node:http';
import process from 'node:process';
import { replicate } from 'flotilla';
import { defineDatabase } from 'flotilla/sqlite';
import { signToken } from 'flotilla/tokens';
import * as document from './document.ts';
import { Host, isVisitor, type Visitor } from './host.ts';
import { openWall, wall } from './wall.ts';

/** The answer to `/login`. */
export type Login = Visitor & { token: string; servers: string[]; walls: string[] };

/** Names become parts of keys, so they must not contain a slash or a brace. */
const NAME = /^[\w-]{1,32}$/;

const [id = 1, base = 7_640] = process.argv.slice(2).map(Number);
const address = (offset: number): string => `ws://127.0.0.1:${base + offset}`;
const module = new URL('document.ts', import.meta.url);
const member = await replicate({
  machines: { document: defineDatabase({ ...document, module, tenantBytesMax: 32 * 1024 * 1024 }), wall },
  folder: `data/${id}`,
  listen: address(id),
  seeds: [1, 2, 3].map(address),
  listenPages: address(id + 3),
  allowedOrigins: ['http://127.0.0.1:*', 'http://localhost:*'],
  backups: { to: 'data/backups', everyMs: 10_000, keepDays: 1, unencrypted: true },
});
// The folder has secrets. The rule is written here, since npm leaves a .gitignore out of a package.
await writeFile('data/.gitignore', '*\n');

/** Stands for your login: here, people are who they say they are, and may enter any room. */
async function identify({ url = '' }: IncomingMessage): Promise<Visitor | undefined> {
  const query = new URLSearchParams(url.split('?')[1]);
  return { room: query.get('room') ?? 'lobby', user: query.get('user') ?? 'guest' };
}

function hasValidNames({ room, user }: Visitor): boolean {
  return NAME.test(room) && NAME.test(user);
}

async function logIn({ room, user }: Visitor): Promise<Login> {
  const token = await signToken(await readFile('data/token-key.json', 'utf8'), {
    subject: user,
    grants: [
      { prefix: `online/{${room}}/`, allow: ['read'] },
      { prefix: `online/{${room}}/${user}/`, allow: ['write'] },
      { machine: 'document', key: room, commands: ['stage', 'push'], queries: ['after'] },
    ],
  });
  // The page tries this member first.
  const walls = [0, 1, 2].map((step) => `${address(7 + ((id - 1 + step) % 3))}/wall?room=${room}&user=${user}`);
  return { room, user, token, servers: [4, 5, 6].map(address), walls };
}

/** Resolves to the status, the type and the text of an answer. */
async function answerTo(request: IncomingMessage): Promise<[number, string, string]> {
  const path = request.url?.split('?')[0];
  if (path === '/') return [200, 'text/html', await readFile(new URL('index.html', import.meta.url), 'utf8')];
  if (path === '/main.js') return [200, 'text/javascript', await readFile('data/main.js', 'utf8')];
  if (path !== '/login') return [404, 'text/plain', 'Not found.'];
  const visitor = await identify(request);
  if (!isVisitor(visitor)) return [403, 'text/plain', 'You are not signed in, or may not enter this room.'];
  if (!hasValidNames(visitor)) return [400, 'text/plain', 'A name has 1 to 32 letters, digits, _ or -.'];
  return [200, 'application/json', JSON.stringify(await logIn(visitor))];
}

const host = new Host({
  client: await member.client(),
  address: address(id + 6),
  async identify(request) {
    const visitor = await identify(request);
    return isVisitor(visitor) && hasValidNames(visitor) ? visitor : undefined;
  },
  identifyEveryMs: 30_000,
  open: (room) => openWall(member.machine('wall'), room),
});
const server = createServer((request, response) => {
  answerTo(request).then(
    ([status, type, text]) => response.writeHead(status, { 'content-type': `${type}; charset=utf-8` }).end(text),
    (error: Error) => response.writeHead(500, { 'content-type': 'text/plain' }).end(error.message),
  );
});
server.on('upgrade', (request, stream, head) => void host.upgrade(request, stream, head));
server.listen(base + id + 6, '127.0.0.1');

await new Promise((resolve) => process.once('SIGINT', resolve).once('SIGTERM', resolve));
server.close();
await host.stop();
await member.stop();
process.exit();
