import { readFile } from 'node:fs/promises';
import process from 'node:process';
import { type FlotillaError, replicate } from 'flotilla';
import { signToken } from 'flotilla/tokens';
import { hallWith } from './hall.ts';

const [id = 1, base = 7_600] = Deno.args.map(Number);
const hall = hallWith(Deno.args[2] ?? `http://127.0.0.1:${base + id + 6}/charge`);
const address = (offset: number): string => `ws://127.0.0.1:${base + offset}`;
const forPages = { listenPages: address(id + 3), allowedOrigins: ['http://127.0.0.1:*'] };
const seeds = [1, 2, 3].map(address);
const onFailed = (error: FlotillaError): void => {
  console.error(error);
  // A stopped replica heals by itself.
  if (error.code !== 'GroupStopped') process.exit(1);
};
const place = { folder: `data/${id}`, listen: address(id), seeds };
const member = await replicate({ machines: { hall }, ...place, ...forPages, onFailed });

const server = Deno.serve({ hostname: '127.0.0.1', port: base + id + 6 }, async ({ url, headers }) => {
  const { pathname, searchParams } = new URL(url);
  if (pathname === '/') return file(`${import.meta.dirname}/index.html`, 'text/html');
  if (pathname === '/style.css') return file(`${import.meta.dirname}/style.css`, 'text/css');
  if (pathname === '/main.js') return file('data/main.js', 'text/javascript');
  if (pathname === '/ready') return new Response(null, { status: member.readiness().ready ? 200 : 503 });
  // Stands for your payment service: here, every charge succeeds.
  if (pathname === '/charge') return new Response(`receipt ${headers.get('idempotency-key')}`);
  if (pathname !== '/login') return new Response('not found', { status: 404 });
  // Stands for your login: here, guests are who they say they are.
  const subject = searchParams.get('guest') || 'ada';
  const grants = [
    ...['friday', 'saturday'].map((key) => ({ machine: 'hall', key, commands: ['hold', 'buy'], queries: ['view'] })),
    { machine: 'hall', index: 'byGuest', equals: subject, queries: ['mine'] },
  ];
  const token = await signToken(await readFile('data/token-key.json', 'utf8'), { subject, grants });
  return Response.json({ subject, token, servers: [4, 5, 6].map(address), now: Date.now() });
});

// The member stops first here, since its running charges need the stand-in above. Pages move to another server.
const stop = (): void => void member.stop().then(() => server.shutdown());
for (const signal of ['SIGINT', 'SIGTERM'] as const) Deno.addSignalListener(signal, stop);

async function file(path: string, type: string): Promise<Response> {
  return new Response(await readFile(path, 'utf8'), { headers: { 'content-type': `${type}; charset=utf-8` } });
}
