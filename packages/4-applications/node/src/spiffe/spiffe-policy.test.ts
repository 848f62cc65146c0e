import { X509Certificate } from 'node:crypto';
import { certificateClaims, certificateRole } from '@flotilla/transport/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Deviations, SvidAuthority } from '../../test/trust-domain.js';
import { certificateExtensions } from './certificate-extensions.js';
import { type SpiffeOptions, SpiffePolicy } from './spiffe-policy.js';

const DOMAIN = 'spiffe://example.org';
const authority = await SvidAuthority.create('example.org');
const policy = SpiffePolicy.ofServer({
  spiffeMembers: `${DOMAIN}/db/*`,
  spiffeAdmins: [`${DOMAIN}/ops`],
  spiffeClients: [`${DOMAIN}/apps/*`],
  spiffeReaders: [`${DOMAIN}/apps/reports/*`, `${DOMAIN}/db/monitor`],
}) as SpiffePolicy;

async function leaf(id: string | undefined, deviations?: Deviations): Promise<Uint8Array> {
  return new X509Certificate((await authority.issue(id, deviations)).cert).raw;
}

async function roleOf(id: string | undefined, deviations?: Deviations): Promise<string | undefined> {
  const { names } = policy.identify(await leaf(id, deviations), 'accepted');
  return certificateClaims(names).kind === 'node' ? 'member' : certificateRole(names);
}

test.each([
  ['/db/1', 'member'],
  ['/db/monitor', 'read-only'],
  ['/ops', 'admin'],
  ['/apps/shop/cart', 'client'],
  ['/apps/reports', 'client'],
  ['/apps/reports/daily', 'read-only'],
])('the most specific entry decides: %s is %s', async (path, role) => {
  expect(await roleOf(DOMAIN + path)).toBe(role);
});

test.each(['/db', '/db2/1', '/DB/1', '/ops/a', '/ops2', '.evil/db/1'])(
  'entries match whole segments, so not %s',
  async (rest) => {
    await expect(roleOf(DOMAIN + rest)).rejects.toThrow('is not in spiffeMembers');
  },
);

test('names below flotilla in an SVID give no rights', async () => {
  expect(await roleOf(`${DOMAIN}/db/monitor`, { moreNames: [{ type: 'dns', value: 'node.flotilla' }] })).toBe(
    'read-only',
  );
});

test('only a member may answer a dial', async () => {
  const admin = await leaf(`${DOMAIN}/ops`);
  expect(() => policy.identify(admin, 'dialled')).toThrow('is not a server according to spiffeMembers');
});

test.each<[string, string | undefined, Deviations]>([
  ['has 0', undefined, { moreNames: [{ type: 'dns', value: `a, URI:${DOMAIN}/ops` }] }],
  ['has 2', `${DOMAIN}/ops`, { moreNames: [{ type: 'url', value: 'https://example.org' }] }],
  ['not the SPIFFE id of a workload', DOMAIN, {}],
  ['not the SPIFFE id of a workload', `${DOMAIN}/db/../ops`, {}],
  ['CA:TRUE', `${DOMAIN}/ops`, { isAuthority: true }],
  ['keyCertSign', `${DOMAIN}/ops`, { usage: ['digitalSignature', 'keyCertSign'] }],
  ['cRLSign', `${DOMAIN}/ops`, { usage: ['digitalSignature', 'cRLSign'] }],
  ['lacks digitalSignature', `${DOMAIN}/ops`, { usage: null }],
])('a leaf that breaks a rule is refused (X509-SVID 4.3, 5.2): %s', async (reason, id, deviations) => {
  await expect(roleOf(id, deviations)).rejects.toThrow(reason);
});

test('only the authorities of the trust domain are trusted, and only from a whole bundle', async () => {
  const [next, foreign] = [await SvidAuthority.create('example.org'), await SvidAuthority.create('other.org')];
  expect(policy.trusted(authority.root + foreign.root + next.root)).toBe(authority.root + next.root);
  expect(() => policy.trusted(foreign.root)).toThrow('no authority of the trust domain example.org');
  expect(() => policy.trusted(authority.root + next.root.slice(0, 100))).toThrow('incomplete');
});

test.each<[string, SpiffeOptions]>([
  ['spiffeMembers: must name', { spiffeAdmins: `${DOMAIN}/ops` }],
  ['spiffeMembers: must name', { spiffeMembers: [] }],
  ['spiffeMembers: must be a SPIFFE id such as', { spiffeMembers: `${DOMAIN}/db*` }],
  ['spiffeMembers: must be a SPIFFE id such as', { spiffeMembers: `${DOMAIN}/*/db` }],
  ['spiffeMembers: must be a SPIFFE id such as', { spiffeMembers: 'spiffe://*' }],
  ['spiffeMembers: must be a SPIFFE id, or a list', { spiffeMembers: 1 as never }],
  [
    'spiffeClients: spiffe://other.org/a must be in',
    { spiffeMembers: `${DOMAIN}/db`, spiffeClients: 'spiffe://other.org/a' },
  ],
  ['is also in spiffeMembers', { spiffeMembers: `${DOMAIN}/db`, spiffeReaders: `${DOMAIN}/db` }],
])('bad settings are refused: %s', (reason, options) => {
  expect(() => SpiffePolicy.ofServer(options)).toThrow(reason);
});

test('reading the extensions of a damaged certificate never throws', async () => {
  const der = await leaf(`${DOMAIN}/ops`);
  const place = fc.nat(der.length - 1);
  await fc.assert(
    fc.property(fc.array(fc.tuple(place, fc.nat(255))), place, (changes, cut) => {
      const damaged = Uint8Array.from(der);
      for (const [at, byte] of changes) damaged[at] = byte;
      expect(certificateExtensions(damaged).keyUsage).toBeLessThan(256);
      expect(certificateExtensions(der.subarray(0, cut)).uris).toEqual([]);
    }),
  );
});
