// One of three copies of a box office. docs/guide/deploy-application.md explains it.
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import process from 'node:process';
import { defineMachine, isFlotillaError, replicate } from 'flotilla';

const TRIAL = 'ws://127.0.0.1:7181';
const { PORT = '8080', FOLDER = 'data', LISTEN = TRIAL, ADVERTISE = LISTEN, TLS } = process.env;
const { SEEDS = '', FOUNDERS = '3' } = process.env;

const machine = defineMachine({
  initial: () => ({ sold: 0 }),
  commands: { book: (show) => ++show.sold },
});

// Supervisors send SIGTERM, and pm2 sends SIGINT.
const signalled = Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')]);

const member = await replicate({
  machine,
  folder: FOLDER,
  listen: LISTEN,
  advertise: [ADVERTISE],
  // Only a trial on the default address runs alone. Anywhere else, a missing SEEDS is refused.
  ...((SEEDS !== '' || LISTEN !== TRIAL) && { seeds: SEEDS.split(','), founders: Number(FOUNDERS) }),
  ...(TLS !== undefined && { tls: TLS }),
  // The process that this one replaces may need its whole grace before it frees the folder.
  startWaitMs: 30_000,
  onFailed(error) {
    console.error(error);
    // A stopped replica heals by itself. After any other failure, the supervisor starts the program again.
    if (error.code !== 'GroupStopped') process.exit(1);
  },
});

async function answer({ method, url }: IncomingMessage): Promise<[status: number, body: unknown]> {
  if (url === '/ready') {
    const readiness = member.readiness();
    return [readiness.ready ? 200 : 503, readiness];
  }
  if (method !== 'POST' || url !== '/book') return [404, { error: 'try POST /book' }];
  try {
    return [200, { seat: await member.of('friday').book() }];
  } catch (error) {
    // After a definite outcome, the caller may safely try another copy.
    return isFlotillaError(error) ? [503, { error: error.code, outcome: error.outcome }] : [500, {}];
  }
}

const server = createServer((request, response) => {
  void answer(request).then(([status, body]) => {
    // A busy connection that is kept alive would keep the server from closing.
    if (!server.listening) response.setHeader('connection', 'close');
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  });
}).listen(Number(PORT));

await signalled;
// The requests finish first, since one of them may make several calls.
await once(server.close(), 'close');
await member.stop();
// Under pm2, the channel to the supervisor would keep the process alive.
process.exit();
