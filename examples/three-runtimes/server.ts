// One server. This file is the same on Node and on Deno. Usage: server.ts OPTIONS_AS_JSON
import process from 'node:process';
import { serve, type ServeOptions } from 'flotilla';

const server = await serve(JSON.parse(process.argv[2] ?? '{}') as ServeOptions);

// serve.ts reads these lines, and passes the latest one on to the page.
setInterval(() => {
  const { deno, node } = process.versions;
  const { groups, peers } = server.node.status();
  const report = {
    runtime: deno === undefined ? `Node ${node}` : `Deno ${deno}`,
    isReady: server.readiness().ready,
    leads: groups.filter(({ role }) => role === 'leader').map(({ group }) => group),
    links: peers.flatMap(({ name, connected, address }) => (connected ? { name, address } : [])),
  };
  console.log(JSON.stringify(report));
}, 200);

// The input ends with serve.ts, however that ends.
process.stdin.on('end', () => process.exit()).resume();
