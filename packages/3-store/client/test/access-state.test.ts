import { accessOf, type ClusterNode } from '@flotilla/cluster/internal';
import { expect, test } from 'vitest';
import { RealCluster } from './real-cluster.js';

const KEY = { kid: 'k', alg: 'EdDSA', aud: 'shop', kty: 'OKP', crv: 'Ed25519', x: 'x'.repeat(43) } as const;
const PIN = 'ab'.repeat(32);
const EXPECTED = [['k'], ['ada'], [PIN]];

function knownBy(node: ClusterNode) {
  const access = accessOf(node);
  return access && [access.keys, access.subjects, access.certificates].map((list) => [...list.keys()]);
}

test('keys and revocations hold on all servers at once, from the first moment after a restart, and after recover', async () => {
  const cluster = await RealCluster.start({ seed: 1, config: { numGroups: 1 } });
  for (const name of ['n4', 'n5', 'n6']) await cluster.add(name);
  const { admin } = await cluster.connect();
  await cluster.settle(admin.tokens.revoke('ada'));
  const { revoked } = await cluster.settle(admin.tokens.list());
  const nowMs = cluster.virtual.createRuntime().wallClock();
  expect(nowMs - (nowMs % 1_000), 'iat of a token that is made now').toBeGreaterThan(revoked[0]!.revokedAtMs);
  await cluster.settle(admin.certificates.revoke(PIN));
  const added = admin.tokens.addKey(KEY).then(() => cluster.all.map(({ node }) => knownBy(node)));
  expect(await cluster.settle(added)).toEqual(cluster.all.map(() => EXPECTED));

  const outsider = cluster.all.find(({ node }) => node.groupStatuses().every(({ group }) => group !== 0))!;
  const survivor = await cluster.awaitLeader(0);
  await cluster.virtual.advance(100);
  for (const machine of cluster.all) machine.crash();
  expect(knownBy(await outsider.start())).toEqual(EXPECTED);
  outsider.crash();
  const lostAtMs = cluster.virtual.createRuntime().wallClock();
  await cluster.settle(cluster.recover(survivor, 0));
  expect(accessOf(survivor.node)?.revokedUpToMs, 'earlier tokens end').toBeGreaterThanOrEqual(Math.floor(lostAtMs));
  expect(knownBy(survivor.node)).toEqual(EXPECTED);
});

test('a private key and an unknown key id are refused', async () => {
  const cluster = await RealCluster.start({ seed: 1, config: { numGroups: 1 } });
  const { tokens } = (await cluster.connect()).admin;
  await expect(cluster.settle(tokens.addKey(JSON.stringify({ ...KEY, d: 'd' })))).rejects.toThrow('a private key');
  await expect(cluster.settle(tokens.removeKey('k'))).rejects.toThrow('no token key has this id');
});
