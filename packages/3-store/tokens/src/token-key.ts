import { toHex } from '@flotilla/bytes/internal';
import { checkOptionNames, checkOptions, invalidArgument, oneOf } from '@flotilla/errors/internal';
import { parseKey, type PublicTokenKey, readPublicTokenKey, TOKEN_KEY_NAME } from '@flotilla/protocol/internal';
import { basicRuntime } from '@flotilla/runtime/system';
import { exportJWK } from 'jose/key/export';
import { generateKeyPair } from 'jose/key/generate/keypair';
import { checkWebCrypto } from './web-crypto.js';

/** A JSON Web Key that signs tokens. Keep it secret. */
export interface PrivateTokenKey extends PublicTokenKey {
  readonly d: string;
}

export interface TokenKeyPair {
  readonly privateKey: PrivateTokenKey;
  readonly publicKey: PublicTokenKey;
}

/** Options for `createTokenKey`. */
export interface TokenKeyOptions {
  /** Default ES256. */
  readonly algorithm?: PublicTokenKey['alg'] | undefined;
  /** The `aud` of the key's tokens (default: a random value). */
  readonly audience?: string | undefined;
}

/** Creates a key for signing tokens. Give its public half to the cluster with `admin.tokens.addKey`. */
export async function createTokenKey(options: TokenKeyOptions = {}): Promise<TokenKeyPair> {
  checkOptionNames(options, ['algorithm', 'audience']);
  checkOptions(options, { algorithm: oneOf('ES256', 'EdDSA', 'Ed25519'), audience: TOKEN_KEY_NAME });
  const { algorithm: alg = 'ES256', audience: aud = `flotilla-${randomName()}` } = options;
  checkWebCrypto();
  const { d = '', ...point } = await exportJWK((await generateKeyPair(alg, { extractable: true })).privateKey);
  const publicKey = readPublicTokenKey({ ...point, kid: randomName(), alg, aud }, 'key');
  return { privateKey: { ...publicKey, d }, publicKey };
}

/** @throws {FlotillaError} InvalidArgument, whose message contains nothing of the key */
export function readPrivateTokenKey(key: unknown): PrivateTokenKey {
  const { d, ...publicKey } = parseKey(key, 'privateKey');
  if (typeof d !== 'string') throw invalidArgument('privateKey', 'this is not a private key: it has no field "d"');
  return { ...readPublicTokenKey(publicKey, 'privateKey'), d };
}

function randomName(): string {
  return toHex(basicRuntime.randomBytes(8));
}
