import 'reflect-metadata';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as x509 from '@peculiar/x509';

const { cRLSign, digitalSignature, keyAgreement, keyCertSign, keyEncipherment } = x509.KeyUsageFlags;
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;
const HOUR_MS = 3_600_000;

type KeyPair = x509.X509CertificateCreateSelfSignedParams['keys'];

/** A certificate, followed by its intermediates, and its key. Both in PEM. */
export interface Svid {
  readonly cert: string;
  readonly key: string;
}

/** How a certificate differs from a regular leaf. */
export interface Deviations {
  readonly moreNames?: readonly x509.JsonGeneralName[];
  readonly isAuthority?: boolean;
  /** Null: without the extension. */
  readonly usage?: readonly (keyof typeof x509.KeyUsageFlags)[] | null;
}

/** An authority that signs by the X.509-SVID rules. Its leaves last an hour, and have a URI but no subject. */
export class SvidAuthority {
  /** The root in PEM. */
  readonly root: string;
  readonly #own: x509.X509Certificate;
  readonly #keys: KeyPair;
  readonly #chain: string;

  private constructor(own: x509.X509Certificate, keys: KeyPair, root: string | undefined) {
    const pem = `${own.toString()}\n`;
    this.root = root ?? pem;
    this.#own = own;
    this.#keys = keys;
    this.#chain = root === undefined ? '' : pem;
  }

  /** Makes a root, or with `upstream` an intermediate. */
  static async create(trustDomain: string, upstream?: SvidAuthority): Promise<SvidAuthority> {
    const keys = await newKeys();
    const subject = `O=SPIFFE, CN=${crypto.randomUUID()}`;
    const own = await x509.X509CertificateGenerator.create({
      ...validity(24),
      subject,
      issuer: upstream === undefined ? subject : upstream.#own.subject,
      publicKey: keys.publicKey,
      signingKey: (upstream === undefined ? keys : upstream.#keys).privateKey,
      extensions: [
        new x509.BasicConstraintsExtension(true, undefined, true),
        new x509.KeyUsagesExtension(keyCertSign | cRLSign, true),
        new x509.SubjectAlternativeNameExtension([{ type: 'url', value: `spiffe://${trustDomain}` }]),
      ],
    });
    return new SvidAuthority(own, keys, upstream?.root);
  }

  /** Signs a new key. */
  async issue(id: string | undefined, { moreNames = [], isAuthority = false, usage }: Deviations = {}): Promise<Svid> {
    const keys = await newKeys();
    const names = [...(id === undefined ? [] : [{ type: 'url', value: id } as const]), ...moreNames];
    const flags =
      usage?.reduce((all, name) => all | x509.KeyUsageFlags[name], 0) ??
      digitalSignature | keyEncipherment | keyAgreement;
    const leaf = await x509.X509CertificateGenerator.create({
      ...validity(1),
      issuer: this.#own.subject,
      publicKey: keys.publicKey,
      signingKey: this.#keys.privateKey,
      extensions: [
        new x509.BasicConstraintsExtension(isAuthority, undefined, true),
        ...(usage === null ? [] : [new x509.KeyUsagesExtension(flags, true)]),
        new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth]),
        new x509.SubjectAlternativeNameExtension(names, true),
      ],
    });
    const key = await crypto.subtle.exportKey('pkcs8', keys.privateKey as never);
    return { cert: `${leaf.toString()}\n${this.#chain}`, key: x509.PemConverter.encode(key, 'PRIVATE KEY') };
  }
}

/** Overwrites the files in place and in turn, as spiffe-helper does, and calls `between` after each. */
export async function writeSvid(
  folder: string,
  { cert, key }: Svid,
  bundle: readonly SvidAuthority[],
  between?: () => Promise<unknown>,
): Promise<void> {
  await mkdir(folder, { recursive: true });
  const files = { 'cert.pem': cert, 'key.pem': key, 'ca.pem': bundle.map(({ root }) => root).join('') };
  for (const [name, text] of Object.entries(files)) {
    await writeFile(join(folder, name), text);
    await between?.();
  }
}

async function newKeys(): Promise<KeyPair> {
  return (await crypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify'])) as KeyPair;
}

function validity(hours: number): { notBefore: Date; notAfter: Date; signingAlgorithm: typeof ALGORITHM } {
  const nowMs = Date.now();
  return {
    notBefore: new Date(nowMs - 10_000),
    notAfter: new Date(nowMs + hours * HOUR_MS),
    signingAlgorithm: ALGORITHM,
  };
}
