import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { Fleet, temporaryFolder } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { Certificates, tlsFlags, tlsOf } from './harness/certificates.js';
import { connect } from './harness/client.js';
import { run } from './harness/program.js';
import { type SlowLink, startSlowLink } from './harness/slow-link.js';
import { step } from './harness/step.js';

// Both mostly wait for their links.
test.concurrent.each(['ws', 'quic'] as const)(
  'real servers and clients keep leaders and locks on slow %s: links',
  async (scheme) => {
    await using folder = await temporaryFolder();
    await using first = await startSlowLink(scheme);
    await using second = await startSlowLink(scheme);
    await using third = await startSlowLink(scheme);
    const proxies = [first, second, third];
    for (const proxy of proxies) proxy.setSpeed({ roundTripMs: 80, mbit: 20 });
    const endpoints = proxies.map(({ address }) => address);
    const certificates = scheme === 'quic' ? await Certificates.make(join(folder.path, 'certificates')) : undefined;
    const ofNode = await Promise.all(
      [1, 2, 3].map(async (nodeId) => await certificates?.node(`node-${nodeId}`, { nodeId })),
    );
    const person = await certificates?.client('person');
    await using servers = await Fleet.start(folder.path, {
      groups: 3,
      // Other tests share the processor, and may stall a server for longer than the default election timeout.
      settings: { rebalanceIntervalMs: 0, electionTimeoutMs: 1_500 },
      perServer: (number, port) => {
        const proxy = proxies[number - 1] as SlowLink;
        proxy.forwardTo(port);
        return { ...ofNode[number - 1], listen: [`${scheme}://127.0.0.1:${port}`], advertise: [proxy.address] };
      },
    });
    await servers.until('each server leads one group', (statuses) =>
      statuses.every(({ groups }) => groups.some(({ group, role }) => group > 0 && role === 'leader'))
        ? undefined
        : 'the leaders are not spread',
    );
    await servers.caughtUp();
    await using connected = await connect(endpoints, person && { tls: await tlsOf(person) });
    const { client } = connected;
    const terms = async () => (await servers.statuses()).map(({ groups }) => groups.map(({ term }) => term));
    const termsBefore = await terms();
    const lock = await client.lock('job');
    const value = randomBytes(1_000_000);

    await step('a burst that fills the links between three regions', async () => {
      await Promise.all(Array.from({ length: 12 }, (_, at) => client.put(`file/${at}`, value)));
    });

    await step('operators see the links', async () => {
      const { stdout } = await run([
        'status',
        `--endpoints=${endpoints.join(',')}`,
        ...(person ? tlsFlags(person) : []),
      ]);
      expect(stdout).toMatch(/LINK FROM +TO +ROUND TRIP +BACKLOG\n.* \d+(\.\d)? ms +\d/);
      const metrics = await (await fetch(`${servers.at(1).http}/metrics`)).text();
      expect(metrics).toMatch(/^flotilla_peer_round_trip_seconds\{peer="\d"\} /m);
      expect(metrics).toMatch(/^flotilla_peer_backlog_bytes\{peer="\d"\} /m);
    });

    await step('a value that takes seconds on each link', async () => {
      for (const proxy of proxies) proxy.setSpeed({ roundTripMs: 100, mbit: 2 });
      await client.put('photo', value.subarray(0, 600_000));
      expect(Buffer.compare((await client.get('file/0'))?.value ?? Buffer.of(), value)).toBe(0);
    });

    expect(() => lock.signal.throwIfAborted()).not.toThrow();
    expect(await terms()).toEqual(termsBefore);
  },
);
