// A program that does work under a lock: it writes to a database with its fencing token. Arguments: endpoints, name of
// the lock, time to live, URL of the database, and whether it is careful, which is to look at the lock's signal before
// each write.
import { FlotillaClient } from '@flotilla/client';
import { systemRuntime } from '@flotilla/runtime/system';
import { webSocketTransport } from '@flotilla/transport-ws';

const [endpoints = '', name = '', ttlMs = '', database = '', care = ''] = process.argv.slice(2);
const transports = [webSocketTransport({ runtime: systemRuntime })];
const client = await FlotillaClient.connect({ endpoints: endpoints.split(','), transports, requestTimeoutMs: 60_000 });
const lock = await client.lock(name, { ttlMs: Number(ttlMs) });
console.log(`held ${lock.token}`);
while (care !== 'careful' || !lock.signal.aborted) {
  // No connection is kept alive: the database would close it while this process is paused.
  const headers = { connection: 'close' };
  const { status } = await fetch(database, { method: 'POST', headers, body: `${process.pid} ${lock.token}` });
  if (status !== 200) {
    console.log('refused');
    process.exit(1);
  }
}
console.log('lost');
process.exit(0);
