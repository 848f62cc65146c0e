// A member that counts over TCP and SQLite. README.md says how to run it.
import { parseArgs } from 'node:util';
import { defineMachine, replicate } from 'flotilla';
import { sqliteStorage } from './sqlite-storage.ts';
import { tcpTransport } from './tcp-transport.ts';

const counter = defineMachine({
  initial: () => ({ count: 0 }),
  commands: { add: (state) => ++state.count },
});

const { values: flags } = parseArgs({
  options: {
    folder: { type: 'string', default: 'data/1' },
    listen: { type: 'string', default: 'tcp://127.0.0.1:7601' },
    http: { type: 'string', default: 'http://127.0.0.1:8601' },
    seeds: { type: 'string' },
  },
});
const { folder, listen, http, seeds } = flags;

const member = await replicate({
  machines: { counter },
  transports: [tcpTransport()],
  storage: await sqliteStorage(folder),
  listen,
  ...(seeds !== undefined && { seeds: seeds.split(',') }),
  http,
  httpApi: 'local',
});
await member.ready();
console.log(`${listen} is ready, and its console is at ${http}/console`);
