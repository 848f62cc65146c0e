import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import process from 'node:process';
import { replicate } from 'flotilla';
import { defineDatabase } from 'flotilla/sqlite';
import { signToken } from 'flotilla/tokens';
import * as team from './team.ts';
import { user } from './user.ts';

const [id = 1, base = 7_620] = process.argv.slice(2).map(Number);
const address = (offset: number): string => `ws://127.0.0.1:${base + offset}`;
const member = await replicate({
  machines: { team: defineDatabase({ ...team, module: new URL('team.ts', import.meta.url) }), user },
  folder: `data/${id}`,
  listen: address(id),
  seeds: [1, 2, 3].map(address),
  listenPages: address(id + 3),
  allowedOrigins: ['http://127.0.0.1:*'],
});

/** Resolves to the type and the text of an answer. */
async function answerTo({ pathname, searchParams }: URL): Promise<[string, string]> {
  if (pathname === '/main.js') return ['text/javascript', await readFile('data/main.js', 'utf8')];
  if (pathname !== '/login') return ['text/html', await readFile(new URL('index.html', import.meta.url), 'utf8')];
  // Stands for your login: here, people are who they say they are.
  const [subject, key] = [searchParams.get('user') || 'ada', searchParams.get('team') || 'harbour'];
  const grants = [
    { machine: 'team', key, commands: ['invite', 'add', 'close', 'ask'], queries: ['board', 'lastAnswer'] },
    { machine: 'user', key: subject, queries: ['teams'] },
  ];
  const token = await signToken(await readFile('data/token-key.json', 'utf8'), { subject, grants });
  return ['application/json', JSON.stringify({ key, subject, token, servers: [4, 5, 6].map(address) })];
}

const server = createServer(({ url = '/' }, response) => {
  answerTo(new URL(`http://127.0.0.1${url}`)).then(
    ([type, text]) => response.writeHead(200, { 'content-type': `${type}; charset=utf-8` }).end(text),
    (error: Error) => response.writeHead(500, { 'content-type': 'text/plain' }).end(error.message),
  );
}).listen(base + id + 6, '127.0.0.1');

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void member.stop().then(() => server.close()));
