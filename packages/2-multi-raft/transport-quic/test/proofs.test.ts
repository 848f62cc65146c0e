import { listen } from '@flotilla/quic-transport-ponyfill';
import type { Connection } from '@flotilla/transport';
import { TestHandshake } from '@flotilla/transport/conformance';
import { ConnectionSet } from '@flotilla/transport/multiplex';
import { quicTransport } from '@flotilla/transport-quic';
import { expect, test } from 'vitest';
import { ALPN } from '../src/address.js';
import { checkedOptions, sessionLimits } from '../src/options.js';
import { SessionSocket } from '../src/session-socket.js';
import { makeCluster } from './certificates.js';
import { patientOptions } from './patient-options.js';

const { tls } = await makeCluster();

test('a quic: dialler answers no challenge, since an intermediary could relay the answer', async () => {
  const checked = checkedOptions(patientOptions());
  await using inTheWay = await listen({
    ...sessionLimits(checked),
    mode: 'quic',
    hostname: '127.0.0.1',
    port: 0,
    alpn: ALPN,
    tls: { ...tls, clientAuth: 'require' },
  });
  const proofs: Uint8Array[] = [];
  const connections = new ConnectionSet(checked);
  const accepting = (async () => {
    for await (const session of inTheWay) {
      const remote = { address: 'quic://127.0.0.1:1', tls: undefined, loopback: true };
      const { runtime, metrics } = checked;
      connections.accept(new SessionSocket(session, { side: 'accepted', remote, runtime, metrics }), {
        handshake: new TestHandshake('listener'),
        proofs: {
          verify: (proof) => {
            proofs.push(proof);
            throw new Error('it goes elsewhere');
          },
        },
        accept: () => undefined,
      });
    }
  })();
  await using dialler = quicTransport(patientOptions({ tls }));
  await expect(
    dialler.dial(`quic://127.0.0.1:${inTheWay.address.port}`, { handshake: new TestHandshake('dialler') }),
  ).rejects.toMatchObject({
    code: 'Unauthorized',
    message: expect.stringContaining('no certificate is configured'),
  });
  expect(proofs).toEqual([]);
  await inTheWay.close();
  await accepting;
});

test('a wt: listener takes an anonymous dialler, which may send little until it is admitted', async () => {
  await using transport = quicTransport(patientOptions({ tls, proofs: { verify: () => expect.unreachable() } }));
  const accepted: Connection[] = [];
  const { address } = await transport.listen('wt://127.0.0.1:0', {
    handshake: new TestHandshake('listener'),
    accept: (connection) => void accepted.push(echoing(connection)),
  });
  const handshake = Object.assign(new TestHandshake('dialler'), { anonymous: true as const });
  const admitted = echoing(await transport.dial(address, { handshake }));
  await admitted.request(new Uint8Array(8_000));
  expect(accepted[0]?.remote).toMatchObject({ anonymous: true, loopback: false });
  accepted[0]?.admit?.();
  expect(await admitted.request(new Uint8Array(100_000))).toHaveLength(100_000);
  const stranger = echoing(await transport.dial(address, { handshake }));
  await expect(stranger.request(new Uint8Array(17_000))).rejects.toThrow('ConnectionClosed');
});

function echoing(connection: Connection): Connection {
  const ignore = (): void => {};
  connection.attach({ frames: ignore, request: async (body) => body, stream: ignore, drained: ignore, closed: ignore });
  return connection;
}

test.each(['tls', 'authority', 'proofs'])('%s from a variable that is not set is refused', (key) => {
  const refusal = { code: 'InvalidConfig', details: expect.objectContaining({ key }) as object };
  expect(() => quicTransport({ [key]: undefined })).toThrow(expect.objectContaining(refusal));
});
