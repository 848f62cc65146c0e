import { invalidConfig, unauthorized } from '@flotilla/errors/internal';
import { isSpiffeId } from '@flotilla/routing/internal';
import type { TlsIdentity } from '@flotilla/transport';
import { CLIENT_CERTIFICATE_NAME, NODE_CERTIFICATE_NAME, roleCertificateName } from '@flotilla/transport/internal';
import { certificateIdentity } from '@flotilla/transport-ws';
import { verifiedSpiffeId } from './svid.js';
import { bundleOf, trustDomainOf } from './trust-bundle.js';

/**
 * Who may connect, by SPIFFE id. An entry is an id, or ends in `/*` for all ids below a path. The most specific entry
 * decides, and a certificate that none matches is refused. All entries must be in one trust domain.
 */
export interface SpiffeOptions {
  /**
   * The servers of the cluster, which also administer. The id replaces the check of the host and the pin of the key.
   */
  readonly spiffeMembers?: string | readonly string[];
  /** Clients that read, write and administer. */
  readonly spiffeAdmins?: string | readonly string[] | undefined;
  /** Clients that read and write. */
  readonly spiffeClients?: string | readonly string[] | undefined;
  /** Clients that only read. */
  readonly spiffeReaders?: string | readonly string[] | undefined;
}

type Setting = keyof SpiffeOptions | 'spiffeServers';

/** Rights follow from names below `flotilla`, so an id gets those of a certificate with its role. */
const NAMES: Readonly<Record<Setting, readonly string[]>> = {
  spiffeServers: [NODE_CERTIFICATE_NAME],
  spiffeMembers: [NODE_CERTIFICATE_NAME],
  spiffeAdmins: [CLIENT_CERTIFICATE_NAME],
  spiffeClients: [CLIENT_CERTIFICATE_NAME, roleCertificateName('client')],
  spiffeReaders: [CLIENT_CERTIFICATE_NAME, roleCertificateName('read-only')],
};
const ENTRIES_MAX = 1_000;

/** Identifies the other side of a connection by its SPIFFE id. */
export class SpiffePolicy {
  /** The setting with the ids that dialled sides must have. */
  readonly #servers: Setting;
  readonly #entries = new Map<string, Setting>();
  readonly #trustDomain: string;

  private constructor(servers: Setting, settings: Partial<Record<Setting, unknown>>) {
    this.#servers = servers;
    const [first] = entriesOf(servers, settings[servers]);
    if (first === undefined) throw invalidConfig(servers, 'must name the SPIFFE id of the servers');
    this.#trustDomain = trustDomainOf(first) ?? '';
    for (const [setting, value] of Object.entries(settings) as [Setting, unknown][])
      for (const entry of entriesOf(setting, value)) this.#add(setting, entry);
  }

  /** Undefined without any of the settings. @throws {FlotillaError} InvalidConfig */
  static ofServer(options: { readonly [Name in keyof SpiffeOptions]?: SpiffeOptions[Name] | undefined }):
    | SpiffePolicy
    | undefined {
    const { spiffeMembers, spiffeAdmins, spiffeClients, spiffeReaders } = options;
    const settings = { spiffeMembers, spiffeAdmins, spiffeClients, spiffeReaders };
    const isUnset = Object.values(settings).every((value) => value === undefined);
    return isUnset ? undefined : new SpiffePolicy('spiffeMembers', settings);
  }

  /** Undefined without the setting. @throws {FlotillaError} InvalidConfig */
  static ofClient(spiffeServers: string | readonly string[] | undefined): SpiffePolicy | undefined {
    return spiffeServers === undefined ? undefined : new SpiffePolicy('spiffeServers', { spiffeServers });
  }

  #add(setting: Setting, entry: string): void {
    if (trustDomainOf(entry) !== this.#trustDomain)
      throw invalidConfig(setting, `${entry} must be in the trust domain of the servers, ${this.#trustDomain}`);
    const other = this.#entries.get(entry) ?? setting;
    if (other !== setting) throw invalidConfig(setting, `${entry} is also in ${other}; give it one role`);
    this.#entries.set(entry, setting);
  }

  /**
   * The identity in a certificate (DER) whose chain was verified against `trusted`.
   *
   * @param side `dialled` must be a server
   * @throws {FlotillaError} Unauthorized
   */
  identify(certificate: Uint8Array, side: 'dialled' | 'accepted'): TlsIdentity {
    const spiffeId = verifiedSpiffeId(certificate);
    const setting = this.#settingOf(spiffeId);
    if (side === 'dialled' && setting !== this.#servers)
      throw unauthorized(`${spiffeId} is not a server according to ${this.#servers}`);
    if (setting === undefined)
      throw unauthorized(`${spiffeId} is not in spiffeMembers, spiffeAdmins, spiffeClients or spiffeReaders`);
    return { spkiSha256: certificateIdentity(certificate).spkiSha256, names: NAMES[setting], spiffeId };
  }

  /** The authorities of a bundle (PEM) that may sign ids. @throws {FlotillaError} InvalidConfig */
  trusted(bundle: string): string {
    return bundleOf(this.#trustDomain, bundle);
  }

  /** Checks that the other side of each address can be identified. @throws {FlotillaError} InvalidConfig */
  requireWss(key: string, addresses: readonly string[]): void {
    const other = addresses.find((address) => !/^wss:/i.test(address));
    if (other === undefined) return;
    const reason = /^(quic|wt):/i.test(other)
      ? 'QUIC checks a DNS name in the certificate, and drops its connections at each new key'
      : 'it authenticates nobody';
    throw invalidConfig(key, `${other} cannot be used with ${this.#servers}: ${reason}. Use wss:`);
  }

  #settingOf(id: string): Setting | undefined {
    let setting = this.#entries.get(id);
    for (let path = id; setting === undefined && path.includes('/');) {
      path = path.slice(0, path.lastIndexOf('/'));
      setting = this.#entries.get(`${path}/*`);
    }
    return setting;
  }
}

function entriesOf(setting: Setting, value: unknown = []): readonly string[] {
  const entries: unknown = typeof value === 'string' ? [value] : value;
  if (!Array.isArray(entries) || entries.length > ENTRIES_MAX || !entries.every((entry) => typeof entry === 'string'))
    throw invalidConfig(setting, `must be a SPIFFE id, or a list of at most ${ENTRIES_MAX}`);
  const invalid = entries.find((entry) => !isSpiffeId(entry.replace(/\/\*$/, '/any')));
  if (invalid === undefined) return entries;
  throw invalidConfig(
    setting,
    `must be a SPIFFE id such as spiffe://example.org/db, or all below a path as in spiffe://example.org/apps/*, got ${JSON.stringify(invalid.slice(0, 200))}`,
  );
}
