import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { setImmediate } from 'node:timers';
import { connect as connectTls } from 'node:tls';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import type { ProofVerifier } from '@flotilla/transport';
import { certificateProof } from '@flotilla/transport/proof';
import { decodeProof } from '@flotilla/transport/internal/proof';
import { certificateIdentity, type WebSocketTls } from '@flotilla/transport-ws';
import { beforeAll, describe, expect, test } from 'vitest';
import { manualRuntime } from '../../../1-basics/runtime/test/real-io.js';
import { makeCertificate, type TestCertificate } from './certificates.js';
import { rawPeer } from './raw-peers.js';
import { codeOf, dial, dialAnonymously, type Held, listen, observed } from './sides.js';

let authority: TestCertificate;
let node: TestCertificate;

beforeAll(async () => {
  authority = await makeCertificate({ commonName: 'authority', authority: true });
  node = await makeCertificate({ commonName: 'node', dnsNames: ['node'], ipv4: [127, 0, 0, 1], issuer: authority });
});

const tlsOf = (certificate: TestCertificate): WebSocketTls => ({
  ca: authority.cert,
  cert: certificate.cert,
  key: certificate.key,
  serverName: 'node',
});

/** Believes every proof, and says who it names. */
const believing: ProofVerifier = {
  verify: (proof) => {
    const base64 = Buffer.from(decodeProof(proof).certificate).toString('base64');
    return certificateIdentity(`-----BEGIN CERTIFICATE-----\n${base64}\n-----END CERTIFICATE-----\n`);
  },
};

describe('a listener that sends challenges', () => {
  test('requests no TLS certificate and accepts a proof instead, which nodes send automatically', async () => {
    const address = 'wss://127.0.0.1:0';
    await using server = observed({ tls: tlsOf(node), challenging: [address], proofs: believing });
    const { serverName: _, ...byHost } = tlsOf(node);
    await using dialler = observed({ tls: byHost });
    const { address: bound, accepted } = await listen(server.transport, address);
    const { connection } = await dial(dialler.transport, bound);
    await connection.request(new Uint8Array(0));
    expect(accepted[0]?.remote.tls?.names).toContain('node');
    expect(accepted[0]?.remote.tls).toEqual(connection.remote.tls);
  });

  test('gets no proof from a dialler that expects another name than its host, since it may be an intermediary', async () => {
    const address = 'wss://127.0.0.1:0';
    await using server = observed({ tls: tlsOf(node), challenging: [address], proofs: believing });
    await using dialler = observed({ tls: tlsOf(node) });
    const { address: bound, accepted } = await listen(server.transport, address);
    expect(await codeOf(dial(dialler.transport, bound))).toBe('Unauthorized');
    expect(accepted).toEqual([]);
  });

  test('may use plain ws on loopback behind a TLS proxy, and still refuses a peer without a proof', async () => {
    const address = 'ws://127.0.0.1:0';
    await using server = observed({ challenging: [address], proofs: believing });
    const { address: bound, accepted } = await listen(server.transport, address);
    await using nobody = observed();
    expect(await codeOf(dial(nobody.transport, bound))).toBe('Unauthorized');
    expect(accepted).toEqual([]);
    await using somebody = observed({ proof: certificateProof({ certificate: node.cert, key: node.key }) });
    await (await dial(somebody.transport, bound)).connection.request(new Uint8Array(0));
    expect(accepted[0]?.remote.tls?.names).toContain('node');
  });

  test('does not change the other listeners of the transport', async () => {
    const pages = 'ws://127.0.0.1:0';
    await using server = observed({ tls: tlsOf(node), challenging: [pages], proofs: believing });
    const { address } = await listen(server.transport, 'wss://127.0.0.1:0');
    const raw = await rawPeer(address, { ca: authority.cert, servername: 'node' }).catch((error: Error) => error);
    expect(raw).toBeInstanceOf(Error);
  });

  test('passes plain HTTP requests to a handler, which may outlast the handshake timeout; other listeners do not', async () => {
    const limits = { handshakeTimeoutMs: 1_000 };
    const world = new VirtualWorld();
    const runtime = world.createRuntime();
    await using server = observed(
      { challenging: ['ws://127.0.0.1:0'], proofs: believing, limits, runtime },
      {
        adopt: () => undefined,
        answer: (request, response) => void world.advance(2_000).then(() => response.end(request.url)),
      },
    );
    const get = async (listener: string): Promise<Response> =>
      fetch(`${(await listen(server.transport, listener)).address.replace('ws', 'http')}/v1/x`);
    expect(await (await get('ws://127.0.0.1:0')).text()).toBe('/v1/x');
    expect((await get('ws://localhost:0')).status).toBe(426);
  });

  test.each([
    { header: 'Accept: */*', status: '200' },
    { header: 'Expect: more', status: '417' },
  ])(
    'serves the next plain request after an answer $status that has left a large body unread',
    async ({ header, status }) => {
      await using server = observed(
        { challenging: ['ws://127.0.0.1:0'], proofs: believing },
        { adopt: () => undefined, answer: (request, response) => void response.end(request.url) },
      );
      const { address } = await listen(server.transport, 'ws://127.0.0.1:0');
      const socket = connect(Number(new URL(address).port), '127.0.0.1');
      socket.write(
        `POST /first HTTP/1.1\r\nHost: a\r\n${header}\r\nContent-Length: 300000\r\n\r\n${'x'.repeat(300_000)}`,
      );
      socket.write('GET /second HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n');
      expect((await text(socket)).match(/(?<=HTTP\/1.1 )\d+/g)).toEqual([status, '200']);
    },
  );

  test('aborts a request whose connection ends in the middle of its body, although nothing can be written', async () => {
    const answered = Promise.withResolvers<IncomingMessage>();
    await using server = observed(
      { challenging: ['ws://127.0.0.1:0'], proofs: believing },
      {
        adopt: (http) => void (http.requestTimeout = 0),
        answer: (request, response) => (response.write(Buffer.alloc(32_000_000)), answered.resolve(request)),
      },
    );
    const { address } = await listen(server.transport, 'ws://127.0.0.1:0');
    const socket = connect(Number(new URL(address).port), '127.0.0.1').on('error', () => undefined);
    socket.write('PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\nab');
    const request = await answered.promise;
    socket.end();
    await expect(text(request)).rejects.toMatchObject({ code: 'ECONNRESET' });
    socket.destroy();
  });

  test('closes a connection that is reset right after its TLS handshake and a request', async () => {
    const closed = Promise.withResolvers<boolean>();
    await using server = observed(
      { tls: tlsOf(node), challenging: ['wss://127.0.0.1:0'], runtime: new VirtualWorld().createRuntime() },
      {
        adopt: (http) => {
          http.requestTimeout = http.headersTimeout = 0;
          http.on('connection', (socket) => socket.once('close', () => closed.resolve(socket.destroyed)));
        },
        answer: (_request, response) => void setImmediate(() => response.end('answer')),
      },
    );
    const { address } = await listen(server.transport, 'wss://127.0.0.1:0');
    const tcp = connect(Number(new URL(address).port), '127.0.0.1').setNoDelay();
    const socket = connectTls({ socket: tcp, host: '127.0.0.1', ca: authority.cert }).on('error', () => undefined);
    await once(socket, 'secureConnect');
    socket.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n');
    tcp.resetAndDestroy();
    expect(await closed.promise).toBe(true);
  });

  test('does not count a connection as idle while a pipelined request is answered', async () => {
    const world = new VirtualWorld();
    await using server = observed(
      { challenging: ['ws://127.0.0.1:0'], proofs: believing, runtime: world.createRuntime() },
      {
        adopt: () => undefined,
        answer: ({ url }, response) => {
          if (url === '/first') setImmediate(() => response.end());
          else response.once('socket', () => void world.advance(100_000).then(() => response.end(url)));
        },
      },
    );
    const { address } = await listen(server.transport, 'ws://127.0.0.1:0');
    const socket = connect(Number(new URL(address).port), '127.0.0.1');
    socket.write('GET /first HTTP/1.1\r\nHost: a\r\n\r\nGET /slow HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n');
    expect(await text(socket)).toContain('/slow');
  });

  test.each(['Forwarded', 'X-Forwarded-For', 'X-Real-IP', 'Via'])(
    'alone takes what a proxy forwards: %s',
    async (name) => {
      await using server = observed({ challenging: ['ws://127.0.0.1:0'], proofs: believing });
      const headers = { [name]: 'somebody' };
      const pages = await listen(server.transport, 'ws://127.0.0.1:0');
      (await rawPeer(`${pages.address}/mounted/here`, { headers })).close();
      const plain = await listen(server.transport, 'ws://localhost:0');
      await expect(rawPeer(plain.address, { headers })).rejects.toThrow('403');
    },
  );

  test('alone takes pages, if the transport has no certificates', async () => {
    const origin = 'https://app.example';
    await using server = observed({ challenging: ['ws://127.0.0.1:0'], allowedOrigins: [origin] });
    (await rawPeer((await listen(server.transport, 'ws://127.0.0.1:0')).address, { origin })).close();
    const plain = await listen(server.transport, 'ws://localhost:0');
    await expect(rawPeer(plain.address, { origin })).rejects.toThrow('403');
  });

  test('without a proof verifier refuses every proof', async () => {
    await using server = observed({ challenging: ['ws://127.0.0.1:0'] });
    await using somebody = observed({ proof: certificateProof({ certificate: node.cert, key: node.key }) });
    const { address } = await listen(server.transport, 'ws://127.0.0.1:0');
    await expect(dial(somebody.transport, address)).rejects.toThrow('cannot verify a proof');
    expect(() => observed({ challenging: ['nonsense'], proofs: believing })).toThrow('InvalidArgument');
  });
});

describe('an anonymous dialler', () => {
  const pages = 'ws://127.0.0.1:0';
  const ask = (held: Held, bytes = 1): Promise<string> => codeOf(held.connection.request(new Uint8Array(bytes)));

  test('is not local, and trusts either the given authority or those of the system', async () => {
    await using server = observed({ tls: tlsOf(node), challenging: ['wss://127.0.0.1:0'], proofs: believing });
    const { address, accepted } = await listen(server.transport, 'wss://127.0.0.1:0');
    await using trusting = observed({ authority: authority.cert });
    await ask(await dialAnonymously(trusting.transport, `${address}/mounted`));
    expect(accepted[0]?.remote).toMatchObject({ anonymous: true, tls: undefined, loopback: false });
    await using stranger = observed();
    expect(await codeOf(dialAnonymously(stranger.transport, address))).toBe('Unauthorized');
    expect(() => observed({ authority: 'ca.pem' })).toThrow('PEM');
  });

  test('has little time and few bytes until it is admitted', async () => {
    const runtime = manualRuntime();
    await using server = observed({ challenging: [pages], runtime });
    const { address, accepted } = await listen(server.transport, pages);
    await using side = observed();
    const admitted = await dialAnonymously(side.transport, address);
    expect(await ask(admitted, 8_000)).toBe('none');
    accepted[0]?.connection.admit?.();
    expect(await ask(await dialAnonymously(side.transport, address), 17_000)).toBe('ConnectionClosed');
    const silent = await dialAnonymously(side.transport, address);
    await ask(silent);
    await runtime.advance(5_000);
    expect((await silent.ended).by).toBe('broken');
    expect(await ask(admitted, 1_000_000)).toBe('none');
  });

  test('gives way to newer ones, so that a crowd of them cannot fill the listener', async () => {
    await using server = observed({ challenging: [pages], limits: { connectionsMax: 70 } });
    const { address } = await listen(server.transport, pages);
    await using side = observed();
    const first = await dialAnonymously(side.transport, address);
    for (let count = 0; count < 75; count++) await dialAnonymously(side.transport, address);
    expect((await first.ended).by).toBe('broken');
  });
});
