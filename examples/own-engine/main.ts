// The glue: one member of the cluster, with one LevelDB for each of its groups. README.md says how to run it.
import { once } from 'node:events';
import { createServer } from 'node:http';
import process from 'node:process';
import { replicate } from 'flotilla';
import { LevelCounters } from './level-counters.ts';
import { routes } from './routes.ts';

const { PORT = '8701', FOLDER = 'data/1', LISTEN = 'ws://127.0.0.1:7701', NAME, SEEDS } = process.env;
const { BACKUP_TO, FLOTILLA_BACKUP_ENCRYPTION_KEY: encryptionKey } = process.env;
const signalled = Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')]);

const member = await replicate({
  machine: () => new LevelCounters(),
  folder: FOLDER,
  listen: LISTEN,
  ...(NAME !== undefined && { nodeName: NAME }),
  ...(SEEDS !== undefined && { seeds: SEEDS.split(',') }),
  ...(BACKUP_TO !== undefined && { backups: { to: BACKUP_TO, encryptionKey } }),
});
const server = createServer(routes(member)).listen(Number(PORT), '127.0.0.1');

await signalled;
server.close();
await member.stop();
process.exit();
