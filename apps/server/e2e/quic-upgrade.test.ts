import { join } from 'node:path';
import { Fleet, program, temporaryFolder } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { Certificates, tlsOf } from './harness/certificates.js';
import { connect } from './harness/client.js';
import { CountingLoad } from './harness/counters.js';
import { run } from './harness/program.js';
import { buildRelease, hasLastRelease } from './harness/releases.js';

test('a cluster of the last release that speaks only QUIC is upgraded server by server, under load', async (context) => {
  context.skip(!hasLastRelease(), 'the history of this clone lacks the release');
  await using folder = await temporaryFolder();
  const earlier = await buildRelease(join(folder.path, 'release'));
  const certificates = await Certificates.make(join(folder.path, 'certificates'));
  const ofNode = await Promise.all([1, 2, 3].map((nodeId) => certificates.node(`node-${nodeId}`, { nodeId })));
  await using servers = await Fleet.start(join(folder.path, 'cluster'), {
    groups: 3,
    program: earlier,
    runtimes: ['node'],
    perServer: (number, port) => ({ ...ofNode[number - 1], listen: [`quic://127.0.0.1:${port}`] }),
  });
  const person = await certificates.client('person');
  await using connected = await connect(servers.endpoints, { tls: await tlsOf(person) });
  const { client } = connected;
  await using load = new CountingLoad(client, 'upgrade', 8);
  // Longer than the first window of a stream.
  const document = 'x'.repeat(900_000);

  for (const server of servers.list) {
    expect(await server.stop()).toMatchObject({ code: 0 });
    server.program = program;
    server.start();
    await servers.settled();
    await client.put('document', document);
    await load.goesOn();
  }
  await load.verify(client);

  const tls = [`--tls-ca=${person.tlsCa}`, `--tls-cert=${person.tlsCert}`, `--tls-key=${person.tlsKey}`];
  const on = { command: process.execPath, args: [earlier] };
  const read = await run(['kv', 'get', 'document', `--endpoints=${servers.endpoints.join()}`, ...tls], { on });
  expect([read.code, read.stdout.trim().length]).toEqual([0, document.length]);
});
