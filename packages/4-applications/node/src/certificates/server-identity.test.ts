import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isFlotillaError } from '@flotilla/errors';
import { beforeAll, describe, expect, test } from 'vitest';
import { makeCertificate } from '../../../../2-multi-raft/transport-ws/test/certificates.js';
import type { TlsFiles } from '../transports/web-socket.js';
import { certificateHost } from './certificate-hosts.js';
import {
  type Authority,
  createAuthority,
  createLeaf,
  type IssuedCertificate,
  type LeafRequest,
  openAuthority,
  renewCertificate,
} from './issue.js';
import { hostsNotNamed, readIdentityTexts, validateIdentity } from './server-identity.js';

const DAY_MS = 86_400_000;
const now = Date.now();
const request: LeafRequest = {
  role: 'node',
  name: 'the node',
  nodeId: 3,
  hosts: [certificateHost('127.0.0.1'), certificateHost('*.db.example'), certificateHost('::1')],
  audience: 'nodes',
  days: 10,
};

let made: IssuedCertificate;
let authority: Authority;
let leaf: IssuedCertificate;
/** A certificate without any name under `flotilla`. */
let foreign: IssuedCertificate;
let foreignAuthority: string;
beforeAll(async () => {
  made = await createAuthority('the authority', 20, now);
  authority = await openAuthority(made.cert, made.key);
  leaf = await createLeaf(authority, request, now);
  const other = await makeCertificate({ commonName: 'other rules', authority: true });
  foreign = {
    ...(await makeCertificate({
      commonName: 'db-1',
      dnsNames: ['node-3.node.flotilla'],
      ipv4: [127, 0, 0, 1],
      issuer: other,
    })),
  };
  foreignAuthority = other.cert;
});

const texts = (changes: Partial<TlsFiles> = {}): TlsFiles => ({ ca: made.cert, ...leaf, ...changes });

function verdict(tls: TlsFiles, nodeId?: number, nowMs = now): string {
  try {
    validateIdentity(tls, { nowMs, nodeId });
    return 'good';
  } catch (error) {
    return isFlotillaError(error, 'InvalidConfig') ? error.message : String(error);
  }
}

describe('at startup, the certificate of a server', () => {
  test('is accepted for the node that it names, or if no node id is set', () => {
    expect([verdict(texts()), verdict(texts(), 3)]).toEqual(['good', 'good']);
    expect(validateIdentity(texts(), { nowMs: now, nodeId: undefined })).toMatchObject({
      certificate: { nodeIds: [3] },
      authorities: [{ commonName: 'the authority' }],
    });
  });

  test('is refused if it belongs to another node, a client or an authority', async () => {
    expect(verdict(texts(), 4)).toMatch(/tlsCert: "the node" is the certificate of node 3, and this is node 4/);
    const ann = await createLeaf(authority, { role: 'client', clientRole: 'admin', name: 'ann', days: 1 }, now);
    expect(verdict(texts(ann))).toMatch(/tlsCert: "ann" is the certificate of a client: .*flotilla cert node/);
    expect(verdict(texts(made))).toMatch(/tlsCert: "the authority" is the certificate of an authority/);
  });

  test('without the name node.flotilla is accepted for wss:, but not for quic:', () => {
    const context = { nowMs: now, nodeId: undefined, addresses: ['wss://127.0.0.1:1', 'quic://127.0.0.1:1'] };
    expect(() => validateIdentity(texts(), context)).not.toThrow();
    expect(() =>
      validateIdentity(texts({ ...foreign, ca: foreignAuthority }), { ...context, addresses: ['wss://127.0.0.1:1'] }),
    ).not.toThrow();
    expect(() => validateIdentity(texts({ ...foreign, ca: foreignAuthority }), context)).toThrow(
      /tlsCert: "db-1" lacks the name node\.flotilla.*quic:/,
    );
  });

  test('is refused outside its validity period, and the error gives the dates', () => {
    expect(verdict(texts(), 3, now - 2 * DAY_MS)).toMatch(/tlsCert: "the node" is not valid before .*; now is /);
    expect(verdict(texts(), 3, now + 11 * DAY_MS)).toMatch(/tlsCert: "the node" expired at .*; now is .*cert renew/);
    expect(verdict(texts(), 3, now + 9 * DAY_MS)).toBe('good');
  });

  test('is refused if its authority has expired', async () => {
    // Issued when the authority was valid for longer; the signature does not depend on that.
    const short = await createAuthority('short', 1, now);
    const signing = await openAuthority(short.cert, short.key);
    const outliving = { ...signing, facts: { ...signing.facts, notAfter: new Date(now + 99 * DAY_MS) } };
    const tls = { ca: short.cert, ...(await createLeaf(outliving, request, now)) };
    expect(verdict(tls, 3, now + 2 * DAY_MS)).toMatch(/tlsCa: "short" expired at .*renew the authority/);
  });

  test('is accepted if its authority was renewed, even if the expired certificate is listed too', async () => {
    const renewed = await renewCertificate(authority, made.cert, { days: 99 }, now);
    const signing = await openAuthority(renewed, made.key);
    const lasting = await createLeaf(signing, { ...request, days: 60 }, now);
    for (const ca of [made.cert + renewed, renewed + made.cert]) {
      expect(verdict({ ca, ...lasting }, 3, now + 30 * DAY_MS)).toBe('good');
    }
    expect(verdict(texts(lasting), 3, now + 30 * DAY_MS)).toMatch(/tlsCa: "the authority" expired/);
  });

  test('is refused with a wrong or missing key, and the error does not reveal the key', async () => {
    const other = await createLeaf(authority, request, now);
    expect(verdict(texts({ key: other.key }))).toMatch(/tlsKey: not the key of the certificate in tlsCert/);
    expect(verdict(texts({ key: leaf.cert }))).toMatch(/tlsKey: the file holds no private key in PEM/);
    const broken = leaf.key.replace(/\n(.{8})/, '\n!!!!!!!!');
    expect(verdict(texts({ key: broken }))).toMatch(/^InvalidConfig: tlsKey: [^!]*$/);
  });

  test('is refused if no trusted authority signed it, even if one has the name of its issuer', async () => {
    const twin = await createAuthority('the authority', 20, now);
    expect(verdict(texts({ ca: twin.cert }))).toMatch(
      /tlsCert: "the node" is signed by "the authority", which is not in/,
    );
    expect(verdict(texts({ ca: twin.cert + made.cert }))).toBe('good');
  });

  test('may chain to an authority through intermediates in its file', async () => {
    const root = await createAuthority('root', 20, now);
    // TLS checks path lengths; this only checks the signatures of the chain.
    expect(verdict(texts({ cert: leaf.cert + root.cert }))).toBe('good');
    expect(verdict(texts({ ca: root.cert, cert: leaf.cert + made.cert }))).toMatch(/not in tlsCa \("root"\)/);
  });

  test('is refused if it names no role', async () => {
    const own = await makeCertificate({ commonName: 'db-1', ipv4: [127, 0, 0, 1] });
    expect(() => validateIdentity({ ...own, ca: own.cert }, { nowMs: now, nodeId: undefined })).toThrow(
      expect.objectContaining({ code: 'InvalidConfig', details: expect.objectContaining({ key: 'tlsCert' }) }),
    );
  });

  test('may be self-signed if it is trusted itself, but cannot sign for others', async () => {
    const own = await makeCertificate({ commonName: 'db-1', dnsNames: ['node.flotilla'], ipv4: [127, 0, 0, 1] });
    const other = await makeCertificate({
      commonName: 'db-2',
      dnsNames: ['node.flotilla'],
      ipv4: [127, 0, 0, 1],
      issuer: own,
    });
    expect(verdict({ ...own, ca: own.cert })).toBe('good');
    expect(verdict({ ...own, ca: made.cert })).toMatch(/not in tlsCa/);
    expect(verdict({ ...other, ca: own.cert })).toMatch(/tlsCa: "db-1" is not the certificate of an authority/);
  });

  test('is refused if a file does not contain the expected PEM', () => {
    expect(verdict(texts({ ca: '' }))).toMatch(/tlsCa: the file holds no certificate/);
    expect(verdict(texts({ ca: leaf.cert }))).toMatch(/tlsCa: "the node" is not the certificate of an authority/);
    expect(verdict(texts({ cert: leaf.key }))).toMatch(/tlsCert: the file holds no certificate/);
    const damaged = leaf.cert.replace(/\n(.{12})/, '\nAAAAAAAAAAAA');
    expect(verdict(texts({ cert: damaged }))).toMatch(/tlsCert: the file holds a certificate that cannot be read/);
  });

  test('is checked for hosts of wss: addresses that it lacks', () => {
    const named = [
      'wss://127.0.0.1:1',
      'wss://a.db.example:1',
      'wss://[::1]:1',
      'wss://0.0.0.0:1',
      'ws://x:1',
      'quic://y:1',
    ];
    const { certificate } = validateIdentity(texts(), { nowMs: now, nodeId: 3 });
    expect(hostsNotNamed(certificate, named)).toEqual([]);
    expect(hostsNotNamed(certificate, ['wss://10.0.0.1:1', 'wss://db.example:1', 'wss://10.0.0.1:2'])).toEqual([
      '10.0.0.1',
      'db.example',
    ]);
  });

  test('is read from files; the error for a missing file names the setting and the path', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'flotilla-identity-'));
    try {
      const files = { ca: join(folder, 'ca'), cert: join(folder, 'cert'), key: join(folder, 'key') };
      await Promise.all([writeFile(files.ca, 'a'), writeFile(files.cert, 'c')]);
      await expect(readIdentityTexts(files)).rejects.toMatchObject({
        code: 'InvalidConfig',
        details: { key: 'tlsKey', reason: expect.stringContaining(files.key) },
      });
      await writeFile(files.key, 'k');
      expect(await readIdentityTexts(files)).toEqual({ ca: 'a', cert: 'c', key: 'k' });
    } finally {
      await rm(folder, { recursive: true });
    }
  });
});
