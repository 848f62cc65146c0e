import { createHash } from 'node:crypto';
import { connect } from '@flotilla/quic-transport-ponyfill';
import type { Connection, TransportEvent } from '@flotilla/transport';
import { TestHandshake } from '@flotilla/transport/conformance';
import { type QuicTls, type QuicTransport, quicTransport } from '@flotilla/transport-quic';
import { beforeAll, describe, expect, test } from 'vitest';
import { manualRuntime, until } from '../../../1-basics/runtime/test/real-io.js';
import { PATIENT } from '../../quic-transport-ponyfill/test/patient-limits.js';
import { ALPN } from '../src/address.js';
import { makeCertificate, type TestCertificate } from './certificates.js';
import { patientOptions } from './patient-options.js';

const HOUR_MS = 3_600_000;
const NAME = 'node.flotilla';

let authority: TestCertificate;
let otherAuthority: TestCertificate;
let node: TestCertificate;

beforeAll(async () => {
  authority = await makeCertificate({ commonName: 'authority', authority: true });
  otherAuthority = await makeCertificate({ commonName: 'other authority', authority: true });
  node = await makeCertificate({ commonName: 'node 1', dnsNames: [NAME, `node-1.${NAME}`], issuer: authority });
});

function tlsOf(certificate: TestCertificate, extra: Partial<QuicTls> = {}): QuicTls {
  return { ca: authority.cert, cert: certificate.cert, key: certificate.key, ...extra };
}

interface Side extends AsyncDisposable {
  readonly transport: QuicTransport;
  readonly events: TransportEvent[];
}

function side(tls?: QuicTls): Side {
  const events: TransportEvent[] = [];
  const transport = quicTransport(
    patientOptions({
      ...(tls === undefined ? {} : { tls }),
      observe: (event) => events.push(event),
    }),
  );
  return { transport, events, [Symbol.asyncDispose]: () => transport.close() };
}

function attached(connection: Connection): Connection {
  connection.attach({
    frames: () => undefined,
    request: (body) => Promise.resolve(body),
    stream: (stream) => stream.abort(new Error('no streams here')),
    drained: () => undefined,
    closed: () => undefined,
  });
  return connection;
}

/** Listens, and hands up what was accepted. */
async function listen({ transport }: Side): Promise<{ readonly address: string; readonly accepted: Connection[] }> {
  const accepted: Connection[] = [];
  const { address } = await transport.listen('quic://127.0.0.1:0', {
    handshake: new TestHandshake('listener'),
    accept: (connection) => accepted.push(attached(connection)),
  });
  return { address, accepted };
}

async function dial({ transport }: Pick<Side, 'transport'>, address: string): Promise<Connection> {
  return attached(await transport.dial(address, { handshake: new TestHandshake('dialler') }));
}

/** The code of the error that a dial ends with; `none` where a request is answered. */
async function codeOf(dialler: Pick<Side, 'transport'>, address: string): Promise<string> {
  try {
    const connection = await dial(dialler, address);
    await connection.request(Uint8Array.of(1));
    return 'none';
  } catch (error) {
    return (error as { readonly code?: string }).code ?? String(error);
  }
}

/** One with this configuration dials a good listener, which hands nothing up, says so, and goes on serving. */
async function dialledBy(tls: QuicTls): Promise<string> {
  await using good = side(tlsOf(node));
  await using friend = side(tlsOf(node));
  await using dialler = side(tls);
  const { address, accepted } = await listen(good);
  const code = await codeOf(dialler, address);
  expect(accepted).toHaveLength(code === 'none' ? 1 : 0);
  expect(await codeOf(friend, address)).toBe('none');
  return code;
}

/** A good one dials a listener with this configuration. */
async function listening(tls: QuicTls, dialling: QuicTls = tlsOf(node)): Promise<string> {
  await using listener = side(tls);
  await using dialler = side(dialling);
  const { address } = await listen(listener);
  return await codeOf(dialler, address);
}

describe('mutual TLS on QUIC', () => {
  test('an intermediate authority can be the trusted one, and the other certificates of its root are refused', async () => {
    const own = await makeCertificate({ commonName: 'own', authority: true, issuer: authority });
    const sibling = await makeCertificate({ commonName: 'sibling', authority: true, issuer: authority });
    const signedBy = async (issuer: TestCertificate, ...chain: TestCertificate[]): Promise<QuicTls> => {
      const leaf = await makeCertificate({ commonName: 'node', dnsNames: [NAME], issuer });
      return { ca: own.cert, cert: [leaf, ...chain].map(({ cert }) => cert).join(''), key: leaf.key };
    };
    const member = await signedBy(own);
    const bothWays = async (other: QuicTls) => [await listening(member, other), await listening(other, member)];
    expect(await bothWays(await signedBy(own, own, authority))).toEqual(['none', 'none']);
    expect(await bothWays(await signedBy(authority, own, authority))).toEqual(['Unauthorized', 'Unauthorized']);
    expect(await bothWays(await signedBy(sibling, sibling, authority))).toEqual(['Unauthorized', 'Unauthorized']);
  });

  test.each(['dialler', 'listener'])('the error of a dial names an expired certificate of the %s', async (owner) => {
    const expired = await makeCertificate({ commonName: 'node', dnsNames: [NAME], issuer: authority, toMs: -HOUR_MS });
    await using server = side(tlsOf(owner === 'listener' ? expired : node));
    await using dialler = side(tlsOf(owner === 'dialler' ? expired : node));
    await expect(dial(dialler, (await listen(server)).address)).rejects.toThrow(/expired/);
  });

  test('each side learns the public key hash and the names of the other', async () => {
    const client = await makeCertificate({ commonName: 'ann', dnsNames: ['client.flotilla'], issuer: authority });
    await using server = side(tlsOf(node));
    await using dialler = side(tlsOf(client));
    const { address, accepted } = await listen(server);
    const connection = await dial(dialler, address);
    await connection.request(new Uint8Array(0));
    expect(connection.remote).toEqual({
      address,
      tls: identity(node, ['node 1', NAME, `node-1.${NAME}`]),
      loopback: true,
    });
    expect(accepted[0]?.remote.tls).toEqual(identity(client, ['ann', 'client.flotilla']));
    expect(accepted[0]?.remote.address).toMatch(/^quic:\/\/127\.0\.0\.1:\d+$/);
  });

  test('a certificate of another authority is refused, on either side', async () => {
    const stranger = await makeCertificate({ commonName: 'node', dnsNames: [NAME], issuer: otherAuthority });
    expect(await dialledBy(tlsOf(stranger))).toBe('Unauthorized');
    expect(await listening(tlsOf(stranger))).toBe('Unauthorized');
  });

  test('a self-signed certificate is refused, on either side', async () => {
    const self = await makeCertificate({ commonName: 'node', dnsNames: [NAME] });
    expect(await dialledBy(tlsOf(self))).toBe('Unauthorized');
    expect(await listening(tlsOf(self))).toBe('Unauthorized');
  });

  test('a CA certificate is refused as a leaf certificate, on either side', async () => {
    const sub = await makeCertificate({ commonName: 'node', dnsNames: [NAME], issuer: authority, authority: true });
    expect(await dialledBy(tlsOf(sub))).toBe('Unauthorized');
    expect(await listening(tlsOf(sub))).toBe('Unauthorized');
  });

  test('a certificate that has expired, or is not yet valid, is refused, on either side', async () => {
    for (const times of [
      { fromMs: -2 * HOUR_MS, toMs: -HOUR_MS },
      { fromMs: HOUR_MS, toMs: 2 * HOUR_MS },
    ]) {
      const certificate = await makeCertificate({
        commonName: 'node',
        dnsNames: [NAME],
        issuer: authority,
        ...times,
      });
      expect(await dialledBy(tlsOf(certificate))).toBe('Unauthorized');
      expect(await listening(tlsOf(certificate))).toBe('Unauthorized');
    }
  });

  test('a client-only certificate is refused for a listener and accepted for a dialler', async () => {
    const dnsNames = [NAME];
    const client = await makeCertificate({ commonName: 'c', dnsNames, issuer: authority, usages: ['client'] });
    expect(await listening(tlsOf(client))).toBe('Unauthorized');
    expect(await dialledBy(tlsOf(client))).toBe('none');
    const server = await makeCertificate({ commonName: 's', dnsNames, issuer: authority, usages: ['server'] });
    expect(await dialledBy(tlsOf(server))).toBe('Unauthorized');
  });

  test('a listener without the expected name (node.flotilla by default) is refused', async () => {
    const client = await makeCertificate({ commonName: 'ann', dnsNames: ['client.flotilla'], issuer: authority });
    expect(await listening(tlsOf(client))).toBe('Unauthorized');
    expect(await listening(tlsOf(node), tlsOf(node, { serverName: `node-2.${NAME}` }))).toBe('Unauthorized');
    expect(await listening(tlsOf(node), tlsOf(node, { serverName: `node-1.${NAME}` }))).toBe('none');
  });

  test('a dialler without a certificate is refused before the connection is delivered', async () => {
    await using good = side(tlsOf(node));
    await using friend = side(tlsOf(node));
    const { address, accepted } = await listen(good);
    const bare = connect(address, { ...PATIENT, alpn: ALPN, tls: { ca: authority.cert, serverName: NAME } });
    await expect(bare.ready).rejects.toMatchObject({
      code: expect.stringMatching(/^(ClientCertificateRequired|ClientCertificateRefused|PeerUnproven)$/),
    });
    expect(accepted).toEqual([]);
    expect(await codeOf(friend, address)).toBe('none');
  });

  test('listening and dialling are refused without certificates', async () => {
    await using bare = side();
    await expect(listen(bare)).rejects.toMatchObject({ code: 'InvalidConfig' });
    expect(await codeOf(bare, 'quic://127.0.0.1:1')).toBe('InvalidConfig');
  });

  test('unusable certificates are refused when the transport is created, and the error names them', async () => {
    const stranger = await makeCertificate({ commonName: 'x' });
    const bad: readonly (readonly [string, Partial<QuicTls>])[] = [
      ['tls.ca', { ca: '' }],
      ['tls.ca', { ca: [] }],
      ['tls.ca', { ca: 'no certificate' }],
      ['tls.cert', { cert: '/etc/tls/cert.pem' }],
      ['tls.key', { key: 'no key' }],
      ['tls.key', { key: stranger.key }],
    ];
    for (const [key, extra] of bad) {
      expect(() => side(tlsOf(node, extra)), key).toThrow(
        expect.objectContaining({ code: 'InvalidConfig', details: expect.objectContaining({ key }) }),
      );
    }
  });

  test('new certificates are taken without a restart; bad ones change nothing', async () => {
    await using server = side(tlsOf(node));
    await using dialler = side(tlsOf(node));
    const { address } = await listen(server);
    await (await dial(dialler, address)).request(Uint8Array.of(1));
    const renewed = await makeCertificate({ commonName: 'node', dnsNames: [NAME], issuer: otherAuthority });
    const tls = tlsOf(renewed, { ca: otherAuthority.cert });
    expect(() => server.transport.reloadTls({ ...tls, key: node.key })).toThrow();
    expect(await codeOf(dialler, address)).toBe('none');
    server.transport.reloadTls(tls);
    await untilRefused(address);
    expect(await codeOf(dialler, address)).toBe('Unauthorized');
    dialler.transport.reloadTls(tls);
    const after = await dial(dialler, address);
    expect(after.remote.tls?.spkiSha256).toEqual(identity(renewed, []).spkiSha256);
  });

  test('any of several CAs is trusted, so that CAs can be rotated', async () => {
    const renewed = await makeCertificate({ commonName: 'node', dnsNames: [NAME], issuer: otherAuthority });
    const both = [authority.cert, otherAuthority.cert];
    expect(await listening(tlsOf(renewed, { ca: both }), tlsOf(node, { ca: both }))).toBe('none');
    expect(await listening(tlsOf(renewed, { ca: both.join('') }), tlsOf(node, { ca: both.join('') }))).toBe('none');
  });
});

/**
 * Waits until a listener has bound its port anew, and refuses the old certificate. On Deno, a dial that meets the
 * change gets no answer. So these dials keep QUIC's connect timeout, and one that times out only means "not yet".
 */
async function untilRefused(address: string): Promise<void> {
  await using transport = quicTransport({ runtime: manualRuntime(), tls: tlsOf(node) });
  await until(async () => (await codeOf({ transport }, address)) === 'Unauthorized');
}

function identity(
  certificate: TestCertificate,
  names: readonly string[],
): { spkiSha256: Uint8Array; names: readonly string[] } {
  return { spkiSha256: Uint8Array.from(createHash('sha256').update(certificate.spki).digest()), names };
}
