// Starts three servers, and serves the page that joins them. Usage: node serve.ts [--port 7450] [--websocket]
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { parseArgs } from 'node:util';
import { buildSync } from 'esbuild';
import { planServers } from './servers.ts';

const { values } = parseArgs({
  options: { port: { type: 'string', default: '7450' }, websocket: { type: 'boolean' } },
});
const port = Number(values.port);
const origin = `http://127.0.0.1:${port}`;
const whyNotQuic =
  values.websocket === true
    ? 'QUIC is switched off'
    : await import('@currentspace/http3').then(
        () => undefined,
        () => 'The QUIC library cannot run on this computer',
      );
const note = whyNotQuic === undefined ? '' : `${whyNotQuic}, so all members talk WebSocket.`;

const http = createServer();
await new Promise<void>((resolve) => http.listen(port, '127.0.0.1', resolve));
const folder = mkdtempSync(join(tmpdir(), 'flotilla-three-runtimes-'));
const [servers, settings] = planServers(folder, port + 1, origin, whyNotQuic === undefined);
for (const server of servers) server.start();

const fileOf = (name: string): string => join(import.meta.dirname, name);
// Use the built packages, as an application does. tsconfig.json points to the sources.
const script = buildSync({
  entryPoints: [fileOf('main.ts')],
  bundle: true,
  format: 'esm',
  write: false,
  tsconfigRaw: {},
  logLevel: 'error',
});
const json = (value: unknown): [string, string] => ['application/json', JSON.stringify(value)];
const routes = new Map<string, () => [type: string, body: string] | Promise<[string, string]>>([
  ['GET /', () => ['text/html', readFileSync(fileOf('index.html'), 'utf8')]],
  ['GET /style.css', () => ['text/css', readFileSync(fileOf('style.css'), 'utf8')]],
  ['GET /main.js', () => ['text/javascript', script.outputFiles[0]?.text ?? '']],
  ['GET /settings', () => json({ ...settings, note, database: basename(folder) })],
  ['GET /servers', () => json(servers.map(({ state }) => state))],
]);
for (const [at, server] of servers.entries()) {
  routes.set(`POST /start/${at}`, () => json(server.start() ?? 'started'));
  routes.set(`POST /stop/${at}`, async () => json((await server.kill()) ?? 'stopped'));
}

async function answer({ method, url, headers }: IncomingMessage, response: ServerResponse): Promise<unknown> {
  const route = routes.get(`${method} ${url}`);
  // Other sites must neither read the page's key nor stop a server.
  if (`http://${headers.host}` !== origin) return response.writeHead(302, { location: origin }).end();
  if (method === 'POST' && headers.origin !== origin) return response.writeHead(403).end();
  if (route === undefined) return response.writeHead(404).end();
  const [type, body] = await route();
  return response.writeHead(200, { 'content-type': type }).end(body);
}
http.on('request', (request, response) => void answer(request, response));

async function end(): Promise<never> {
  await Promise.all(servers.map((server) => server.kill()));
  rmSync(folder, { recursive: true, force: true });
  process.exit();
}
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => void end());
if (note !== '') console.log(note);
console.log(`Open ${origin}/ in a browser. Ctrl-C stops the servers, and deletes their data.`);
