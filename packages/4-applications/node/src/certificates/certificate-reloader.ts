import type { MetricFamily, ReadinessCheck } from '@flotilla/cluster';
import { invalidConfig, toFlotillaError } from '@flotilla/errors/internal';
import type { Runtime, Timer } from '@flotilla/runtime';
import { isSpiffeId } from '@flotilla/routing/internal';
import type { Logger } from '../log/logger.js';
import type { SpiffePolicy } from '../spiffe/spiffe-policy.js';
import { isSameTls, type TlsFiles } from '../transports/web-socket.js';
import type { CertificateFacts } from './certificate-facts.js';
import { type IdentityContext, type ServerIdentity, validateIdentity } from './server-identity.js';
import { whenSettled } from './settled-files.js';

/** This node's entry in the topology. */
export interface NodeRecord {
  /** 0: it has no id yet. */
  readonly nodeId: number;
  /** The keys pinned for this node. */
  readonly spkiPins: readonly string[];
  /** The SPIFFE ids on record for it. With SPIFFE settings, they count instead of the keys. */
  readonly spiffeIds?: readonly string[] | undefined;
}

export interface CertificateReloaderOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly identity: ServerIdentity;
  /** Reads the files again. Rejects with InvalidConfig. */
  readonly read: () => Promise<TlsFiles>;
  /** Called on each check of the files, and by `recordChanged`. */
  readonly record: () => NodeRecord;
  /** Passes new certificates to all transports. @throws if a transport cannot use them */
  readonly apply: (tls: TlsFiles) => void;
  /** How often the files are checked, in ms. 0: only on request. */
  readonly pollMs: number;
  /** The listen and advertise addresses. */
  readonly addresses: readonly string[];
  readonly spiffe?: SpiffePolicy | undefined;
}

/** The certificate as `/status` shows it; times are ISO 8601. */
export interface CertificateStatus {
  readonly commonName: string;
  readonly spiffeId?: string;
  readonly nodeIds: readonly number[];
  readonly spkiPin: string;
  /** SHA-256 of the certificate, in hexadecimal digits. */
  readonly sha256: string;
  readonly notBefore: string;
  readonly notAfter: string;
  /** Below 0 once it has expired. */
  readonly expiresInSeconds: number;
  /** The earliest expiry among the trusted authorities; with SPIFFE settings, the latest. */
  readonly authorityNotAfter: string;
}

const DAY_MS = 86_400_000;
const WARN_BEFORE_MS = 30 * DAY_MS;
/** Short-lived certificates cause a warning in this last fraction of their lifetime. */
const WARN_PART = 4;
/** How often expiry is checked if the files are not polled. */
const CLOCK_MS = 3_600_000;

/**
 * Loads renewed certificates without a restart, if they are valid and the cluster would accept them. Warns about expiry
 * in the log, the status and the metrics.
 */
export class CertificateReloader implements Disposable {
  readonly #options: CertificateReloaderOptions;
  #identity: ServerIdentity;
  /** The last refusal, so that it is logged only once. */
  #refused = '';
  #warned = new Map<string, number>();
  #reloads = { taken: 0, refused: 0 };
  #unpinned = '';
  #timer: Timer | undefined;
  #checking: Promise<void> | undefined;
  #stopped = false;

  constructor(options: CertificateReloaderOptions) {
    this.#options = options;
    this.#identity = options.identity;
    this.#warnOfExpiry();
    this.#schedule();
  }

  /** Checks the files now. Never rejects: invalid files are logged, and the previous certificate stays in use. */
  reload(): Promise<void> {
    this.#checking ??= this.#check().finally(() => {
      this.#checking = undefined;
    });
    return this.#checking;
  }

  /** Warns once per record if this node's key is not pinned, as peers will refuse the node. */
  recordChanged(): void {
    const { nodeId, shown, pins } = this.#pinning(this.#identity.certificate);
    const isKnown = pins.length === 0 || pins.includes(shown);
    const unpinned = isKnown ? '' : [shown, ...pins].join();
    if (unpinned === this.#unpinned) return;
    this.#unpinned = unpinned;
    if (!isKnown) this.#options.logger.error('certificate.key_not_on_record', { error: notPinned(nodeId, shown) });
  }

  status(): CertificateStatus {
    const { certificate } = this.#identity;
    return {
      commonName: certificate.commonName,
      ...(certificate.spiffeId !== undefined && { spiffeId: certificate.spiffeId }),
      nodeIds: certificate.nodeIds,
      spkiPin: certificate.spkiPin,
      sha256: certificate.sha256,
      notBefore: certificate.notBefore.toISOString(),
      notAfter: certificate.notAfter.toISOString(),
      expiresInSeconds: this.#secondsLeft(certificate),
      authorityNotAfter: firstToExpire(this.#watchedAuthorities()).notAfter.toISOString(),
    };
  }

  /** Fails once the certificate has expired, because every new connection is then refused. */
  readiness(): ReadinessCheck {
    const { notAfter } = this.#identity.certificate;
    const ok = this.#options.runtime.wallClock() <= notAfter.getTime();
    return { name: 'certificate', ok, detail: `${ok ? 'valid until' : 'expired at'} ${notAfter.toISOString()}` };
  }

  metrics(): readonly MetricFamily[] {
    const { certificate } = this.#identity;
    return [
      {
        name: 'flotilla_certificate_expiry_seconds',
        help: 'Seconds until a certificate expires, negative afterwards: for this node, and for the trusted authority that expires first.',
        type: 'gauge',
        samples: [
          { labels: { certificate: 'node' }, value: this.#secondsLeft(certificate) },
          { labels: { certificate: 'authority' }, value: this.#secondsLeft(firstToExpire(this.#watchedAuthorities())) },
        ],
      },
      {
        name: 'flotilla_certificate_reloads_total',
        help: 'Renewed certificates found on disk, by whether they were accepted.',
        type: 'counter',
        samples: [
          { labels: { outcome: 'taken' }, value: this.#reloads.taken },
          { labels: { outcome: 'refused' }, value: this.#reloads.refused },
        ],
      },
    ];
  }

  [Symbol.dispose](): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  /** What peers know this node by, and what they have on record. */
  #pinning({ spkiPin, spiffeId = '' }: CertificateFacts): { nodeId: number; shown: string; pins: readonly string[] } {
    const { nodeId, spkiPins, spiffeIds = [] } = this.#options.record();
    if (this.#options.spiffe === undefined) return { nodeId, shown: spkiPin, pins: spkiPins };
    // The id that the node started with is about to be recorded.
    const pins = spiffeIds.length > 0 ? spiffeIds : [this.#options.identity.certificate.spiffeId ?? ''];
    return { nodeId, shown: spiffeId, pins };
  }

  /** The old authorities of a SPIFFE bundle are meant to expire, and stay in it for a while after that. */
  #watchedAuthorities(): readonly CertificateFacts[] {
    const { authorities } = this.#identity;
    if (this.#options.spiffe === undefined) return authorities;
    return authorities.toSorted((a, b) => +a.notAfter - +b.notAfter).slice(-1);
  }

  #secondsLeft({ notAfter }: CertificateFacts): number {
    return Math.floor((notAfter.getTime() - this.#options.runtime.wallClock()) / 1_000);
  }

  #schedule(): void {
    if (this.#stopped) return;
    const { runtime, pollMs } = this.#options;
    this.#timer = runtime.setTimer(pollMs === 0 ? CLOCK_MS : pollMs, () => {
      this.#warnOfExpiry();
      void (pollMs === 0 ? Promise.resolve() : this.reload()).then(() => this.#schedule());
    });
  }

  async #check(): Promise<void> {
    let texts: TlsFiles | undefined;
    const { read, runtime, spiffe } = this.#options;
    const load = async (): Promise<void> => {
      if (this.#stopped) return;
      texts = await read();
      // Check a refused certificate again: it may have become valid, or its key may have been pinned.
      if (!this.#stopped && !isSameTls(texts, this.#identity.texts)) this.#install(texts);
    };
    try {
      // Files that were already refused have had their time to settle.
      await (spiffe === undefined || this.#refused !== '' ? load() : whenSettled(runtime, load));
      this.#refused = '';
    } catch (error) {
      const reason = toFlotillaError(error).message;
      const refused = `${reason}\n${texts?.cert ?? ''}`;
      if (refused === this.#refused || this.#stopped) return;
      this.#refused = refused;
      this.#reloads.refused++;
      this.#options.logger.error('certificate.not_taken', {
        error: reason,
        note: 'the server keeps using the previous certificate',
      });
    }
  }

  /** @throws {FlotillaError} if the certificates are invalid; the previous ones stay in use */
  #install(texts: TlsFiles): void {
    const { runtime, apply, logger, spiffe } = this.#options;
    const { nodeId } = this.#options.record();
    const context: IdentityContext = {
      nowMs: runtime.wallClock(),
      nodeId: nodeId === 0 ? undefined : nodeId,
      addresses: this.#options.addresses,
      spiffe,
    };
    const identity = validateIdentity(texts, context);
    const { spkiPin, commonName, notAfter } = identity.certificate;
    const { shown, pins } = this.#pinning(identity.certificate);
    if (pins.length > 0 && !pins.includes(shown)) {
      const reason = notPinned(nodeId, shown);
      throw invalidConfig('tlsCert', reason, { message: reason });
    }
    try {
      apply(identity.tls);
    } catch (error) {
      apply(this.#identity.tls);
      throw error;
    }
    this.#identity = identity;
    this.#warned.clear();
    this.#reloads.taken++;
    logger.info('certificate.taken', { commonName, spkiPin, notAfter: notAfter.toISOString() });
    this.recordChanged();
    this.#warnOfExpiry();
  }

  #warnOfExpiry(): void {
    this.#warnOf('certificate', this.#identity.certificate);
    for (const authority of this.#watchedAuthorities()) this.#warnOf('authority', authority);
  }

  /** Once a day. */
  #warnOf(what: 'certificate' | 'authority', facts: CertificateFacts): void {
    const { runtime, logger } = this.#options;
    const now = runtime.wallClock();
    const { sha256, commonName, notBefore, notAfter } = facts;
    const left = notAfter.getTime() - now;
    const lifetime = notAfter.getTime() - notBefore.getTime();
    if (left > Math.min(WARN_BEFORE_MS, lifetime / WARN_PART)) return;
    const last = this.#warned.get(sha256);
    const hasExpiredSince = left <= 0 && last !== undefined && last < notAfter.getTime();
    if (last !== undefined && Math.abs(now - last) < DAY_MS && !hasExpiredSince) return;
    this.#warned.set(sha256, now);
    const fields = { commonName, notAfter: notAfter.toISOString(), days: Math.floor(left / DAY_MS) };
    if (left > 0) logger.warn(`${what}.expires_soon`, fields);
    else logger.error(`${what}.expired`, { ...fields, note: 'new connections are refused' });
  }
}

function firstToExpire(authorities: readonly CertificateFacts[]): CertificateFacts {
  // Validation has ensured that there is one.
  return authorities.reduce((first, each) => (each.notAfter < first.notAfter ? each : first));
}

function notPinned(nodeId: number, pin: string): string {
  return (
    `the ${isSpiffeId(pin) ? 'id' : 'key'} ${pin} of this certificate is not pinned for node ${nodeId}, so peers refuse the node. ` +
    `Restore the previous certificate, or run: flotilla members pin ${nodeId} --add ${pin}`
  );
}
