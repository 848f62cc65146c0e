import { awaitsToken } from '@flotilla/errors/internal';
import { utf8Encode } from '@flotilla/bytes/internal';
import { DEFAULT_SUBJECT_LIMITS } from '@flotilla/protocol/internal';
import { base64url, importJWK, SignJWT } from 'jose';
import { expect, test, vi } from 'vitest';
import { createTokenKey, signToken, type TokenOptions } from './index.js';
import { tokenVerifier } from './token-verifier.js';

const NOW_S = 1_800_000_000;
const grants = [{ keyspace: 'chat', prefix: 'room/', allow: ['read', 'lock'] }] as const;
const [es256, edDsa, stranger] = await Promise.all([
  createTokenKey(),
  createTokenKey({ algorithm: 'EdDSA', audience: 'shop' }),
  createTokenKey(),
]);
const { kid, aud } = es256.publicKey;
const CLAIMS = { sub: 'ada', aud, iat: NOW_S, exp: NOW_S + 60, grants };

function server() {
  const keys = new Map([es256, edDsa].map(({ publicKey }) => [publicKey.kid, { jwk: JSON.stringify(publicKey) }]));
  const state = { keys, subjects: new Map<string, number>(), revokedUpToMs: 0, nowMs: NOW_S * 1_000 };
  const runtime = { wallClock: () => state.nowMs };
  const sign = (options: Partial<TokenOptions> = {}, key: Parameters<typeof signToken>[0] = es256.privateKey) =>
    signToken(key, { subject: 'ada', grants, runtime, ...options });
  return { state, sign, verifier: tokenVerifier(() => state, runtime) };
}

/** A token as another library makes it. */
async function foreign(claims: object = {}, header: object = {}, key = es256.privateKey) {
  const signer = new SignJWT({ ...CLAIMS, ...claims }).setProtectedHeader({ alg: key.alg, kid, ...header });
  return signer.sign(await importJWK({ ...key }));
}

const encoded = (value: object) => base64url.encode(JSON.stringify(value));

test.each([es256, edDsa])('a token of $publicKey.alg keeps its claims, and survives JSON', async ({ privateKey }) => {
  const { sign, verifier } = server();
  const token = await sign({ limits: { watches: 3, writeBytes: Infinity } }, JSON.stringify(privateKey));
  expect(JSON.parse(JSON.stringify(await verifier.verify(token)))).toEqual({
    subject: 'ada',
    owner: 'fdee430d40bd57deeac186cd9790033d',
    keyId: privateKey.kid,
    issuedAtMs: NOW_S * 1_000,
    expiresAtMs: (NOW_S + 600) * 1_000,
    grants,
    limits: { ...DEFAULT_SUBJECT_LIMITS, watches: 3, writeBytes: Number.MAX_SAFE_INTEGER },
  });
});

test('another library may add claims, list audiences, lift a limit, and have a clock that is a little ahead', async () => {
  const claims = { iss: 'shop', aud: ['other', aud], iat: NOW_S + 5, limits: { watches: null } };
  const { limits } = await server().verifier.verify(await foreign(claims));
  expect(limits.watches).toBe(Number.MAX_SAFE_INTEGER);
});

test('Ed25519 is another name for EdDSA, in keys and in tokens (RFC 9864)', async () => {
  const { sign, verifier } = server();
  const key = { ...edDsa.privateKey, alg: 'Ed25519' } as const;
  for (const token of [await foreign({ aud: 'shop' }, { kid: key.kid }, key), await sign({}, key)]) {
    expect(await verifier.verify(token)).toMatchObject({ subject: 'ada' });
  }
  await expect(verifier.verify(await foreign({}, {}, key))).rejects.toThrow('signed with ES256');
  expect((await createTokenKey({ algorithm: 'Ed25519' })).publicKey.alg).toBe('EdDSA');
});

test.each<[string, () => string | Promise<string>, string]>([
  ['the algorithm none', () => `${encoded({ alg: 'none', kid })}.${encoded(CLAIMS)}.`, 'signed with ES256'],
  [
    'HS256 with the public key',
    () =>
      new SignJWT(CLAIMS).setProtectedHeader({ alg: 'HS256', kid }).sign(utf8Encode(JSON.stringify(es256.publicKey))),
    'signed with ES256',
  ],
  ['the algorithm of another key', () => foreign({}, {}, edDsa.privateKey), 'signed with ES256'],
  ['a key in its header', () => foreign({}, { jwk: stranger.publicKey }, stranger.privateKey), 'signature'],
  ['an unknown key', () => foreign({}, { kid: 'other' }, stranger.privateKey), 'does not have the key'],
  ['no key id', () => foreign({}, { kid: undefined }), 'lacks "kid"'],
  ['an extension', () => foreign({}, { crit: ['b64'], b64: true }), 'crit'],
  [
    'changed claims',
    async () => (await foreign()).replace(/\..*\./, `.${encoded({ ...CLAIMS, sub: 'bob' })}.`),
    'signature',
  ],
  ['the audience of another key', () => foreign({ aud: 'shop' }), 'audience'],
  ['no time left', () => foreign({ exp: NOW_S }), 'expired'],
  ['iat in the future', () => foreign({ iat: NOW_S + 6 }), 'another 6 s'],
  ['nbf in the future', () => foreign({ nbf: NOW_S + 30 }), 'another 30 s'],
  ['exp in ms', () => foreign({ exp: NOW_S * 1_000 }), 'in seconds'],
  ['a century to live', () => foreign({ exp: NOW_S * 3 }), 'ten years'],
  ...Object.keys(CLAIMS).map((claim): [string, () => Promise<string>, string] => [
    `no ${claim}`,
    () => foreign({ [claim]: undefined }),
    claim,
  ]),
  ['a rule that servers do not know', () => foreign({ grants: [{ ...grants[0], deny: 'a' }] }), 'unknown field'],
  ['too many bytes', () => foreign({ jti: 'x'.repeat(8_000) }), '8000 bytes'],
  ['no structure', () => 'secret', 'not a JSON Web Token'],
])('a token with %s is refused, and not quoted', async (_, make, reason) => {
  const token = await make();
  const error = await server()
    .verifier.verify(token)
    .catch((cause: unknown) => cause);
  expect(error).toMatchObject({ code: 'Unauthorized', message: expect.stringContaining(reason) });
  expect((error as Error).cause).toBeUndefined();
  for (const part of token.split('.').filter(Boolean)) expect((error as Error).message).not.toContain(part);
});

test.each<[string, (state: ReturnType<typeof server>['state']) => unknown]>([
  ['expired', (state) => (state.nowMs += 600_000)],
  ['revoked', (state) => state.subjects.set('ada', state.nowMs)],
  ['revoked', (state) => (state.revokedUpToMs = state.nowMs)],
  ['does not have the key', (state) => state.keys.delete(kid)],
  ['signature', (state) => state.keys.set(kid, { jwk: JSON.stringify({ ...stranger.publicKey, kid }) })],
])('a cached token is checked at each use: %s', async (reason, change) => {
  const { state, sign, verifier } = server();
  const token = await sign();
  expect(await verifier.verify(token)).toBe(await verifier.verify(token));
  change(state);
  await expect(verifier.verify(token)).rejects.toThrow(reason);
});

test('a client may renew a token that was revoked with all others, but not one of a revoked subject', async () => {
  const { state, sign, verifier } = server();
  const tokens = [await verifier.verify(await sign()), await verifier.verify(await sign({ subject: 'bob' }))];
  state.subjects.set('ada', (state.revokedUpToMs = state.nowMs));
  expect(tokens.map((token) => awaitsToken(verifier.revocation(token)))).toEqual([false, true]);
});

test('a dropped revocation ends earlier tokens of its subject, and no others', async () => {
  const { state, sign, verifier } = server();
  const tokens = [await verifier.verify(await sign()), await verifier.verify(await sign({ subject: 'bob' }))];
  Object.assign(state, { dropped: { upToMs: state.nowMs++, mayHave: (subject: string) => subject === 'ada' } });
  tokens.push(await verifier.verify(await sign()));
  expect(tokens.map((token) => verifier.revocation(token)?.code)).toEqual(['Unauthorized', undefined, undefined]);
});

test('a revocation ends earlier tokens of its subject, and no others', async () => {
  const { state, sign, verifier } = server();
  const tokens = [await verifier.verify(await sign()), await verifier.verify(await sign({ subject: 'bob' }))];
  state.subjects.set('ada', state.nowMs++);
  tokens.push(await verifier.verify(await sign()));
  expect(tokens.map((token) => verifier.revocation(token)?.code)).toEqual(['Unauthorized', undefined, undefined]);
});

test.each<[object, string]>([
  [{ subject: '' }, 'subject must'],
  [{ subject: '\uD800' }, 'subject must'],
  [{ ttlMs: 600 }, 'in milliseconds'],
  [{ ttl: 600_000 }, 'unknown field "ttl"'],
  [{ grants: [] }, '1 to 64'],
  [{ grants: [{ allow: ['read'] }] }, 'grants[0].prefix'],
  [{ grants: [{ prefix: '', allow: ['admin'] }] }, 'one of read, write, lock'],
  [{ grants: [{ prefix: '', allow: ['read'], keyspace: '7' }] }, 'grants[0].keyspace'],
  [{ grants: Array.from({ length: 8 }, () => ({ prefix: 'x'.repeat(1_000), allow: ['read'] })) }, 'limit is 8000'],
  [{ limits: { writes: 1 } }, 'unknown field "writes"'],
  [{ limits: { watches: 0 } }, 'limits.watches'],
])('signToken refuses bad options: %#', async (options, reason) => {
  const refusal = { code: 'InvalidArgument', message: expect.stringContaining(reason) };
  await expect(server().sign(options)).rejects.toMatchObject(refusal);
});

const CRM = { machine: 'crm', follow: true };

test.each<object>([
  { prefix: '', allow: ['read'] },
  ...['', 'acme', 'team-7', 'café', 'cafe\u0301', '東京'].map((prefix) => ({ ...CRM, prefix })),
])('the grant %j opens more than it names: it is not signed, and an existing token keeps it', async (grant) => {
  const { sign, verifier } = server();
  const refusal = { code: 'InvalidArgument', details: { argument: 'grants[0].prefix' } };
  await expect(sign({ grants: [grant as never] })).rejects.toMatchObject(refusal);
  expect((await verifier.verify(await foreign({ grants: [grant] }))).grants).toEqual([grant]);
});

test.each<[object, object?]>([
  [{ keyspace: 0, prefix: '', allow: ['read'] }],
  [{ ...CRM, key: 'acme' }],
  [{ ...CRM, prefix: 'acme/' }],
  [
    { ...CRM, all: true },
    { ...CRM, prefix: '' },
  ],
])('the grant %j is signed', async (grant, claim = grant) => {
  const { sign, verifier } = server();
  expect((await verifier.verify(await sign({ grants: [grant as never] }))).grants).toEqual([claim]);
});

test.each([{ all: false }, { all: undefined }, { all: true, key: undefined }, { all: true, prefix: 'a/' }])(
  'a grant with %j opens no instance',
  async (fields) => {
    const grants = [{ ...CRM, ...fields } as never];
    await expect(server().sign({ grants })).rejects.toMatchObject({ code: 'InvalidArgument' });
  },
);

test.each([es256.publicKey, es256, JSON.stringify(es256.privateKey).slice(0, -1), { ...es256.privateKey, d: 'x' }])(
  'signToken refuses what is not a private key, and does not quote it: %#',
  async (key) => {
    const refusal = { code: 'InvalidArgument', message: expect.not.stringContaining(es256.privateKey.d) };
    await expect(server().sign({}, key as string)).rejects.toMatchObject(refusal);
  },
);

test('a runtime without Web Crypto is reported as that, and not as a bad key', async () => {
  vi.stubGlobal('crypto', {});
  await expect(signToken(es256.privateKey, { subject: 'ada', grants })).rejects.toThrow('tokens need crypto.subtle');
});
