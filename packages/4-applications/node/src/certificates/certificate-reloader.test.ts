import { FlotillaError } from '@flotilla/errors';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { beforeEach, describe, expect, test } from 'vitest';
import { createLogger } from '../log/logger.js';
import type { TlsFiles } from '../transports/web-socket.js';
import { CertificateReloader, type NodeRecord } from './certificate-reloader.js';
import {
  type Authority,
  createAuthority,
  createLeaf,
  type LeafRequest,
  openAuthority,
  renewCertificate,
} from './issue.js';
import { validateIdentity } from './server-identity.js';

const DAY_MS = 86_400_000;
const POLL_MS = 60_000;
const request = (days: number): LeafRequest => ({
  role: 'node',
  name: 'it',
  nodeId: 3,
  hosts: [],
  audience: 'nodes',
  days,
});

/** A server's certificates in files that a test changes, on a clock that it moves. */
class World {
  readonly virtual = new VirtualWorld({ seed: 1 });
  readonly runtime = this.virtual.createRuntime();
  readonly log: string[] = [];
  readonly applied: TlsFiles[] = [];
  files: TlsFiles | Error;
  record: NodeRecord = { nodeId: 3, spkiPins: [] };
  unusable: string | undefined;
  readonly reloader: CertificateReloader;

  readonly authority: Authority;
  readonly first: TlsFiles;

  constructor(authority: Authority, first: TlsFiles, pollMs = POLL_MS) {
    this.authority = authority;
    this.first = first;
    this.files = first;
    this.reloader = new CertificateReloader({
      runtime: this.runtime,
      logger: createLogger({
        level: 'info',
        format: 'text',
        write: (line) => this.log.push(line.replace(/^\S+ (\w+) +/, '$1 ').trim()),
        wallClock: () => 0,
      }),
      identity: validateIdentity(first, { nowMs: this.runtime.wallClock(), nodeId: 3 }),
      read: () => (this.files instanceof Error ? Promise.reject(this.files) : Promise.resolve(this.files)),
      record: () => this.record,
      apply: (tls) => {
        this.applied.push(tls);
        if (tls.cert === this.unusable) throw new Error('a transport says no');
      },
      pollMs,
      addresses: ['quic://127.0.0.1:7101'],
    });
  }

  static async start(days: number, pollMs?: number): Promise<World> {
    const now = new VirtualWorld({ seed: 1 }).createRuntime().wallClock();
    const made = await createAuthority('ca', 1_000, now);
    const authority = await openAuthority(made.cert, made.key);
    return new World(authority, { ca: made.cert, ...(await createLeaf(authority, request(days), now)) }, pollMs);
  }

  async renewed(): Promise<TlsFiles> {
    const cert = await renewCertificate(this.authority, this.first.cert, { days: 50 }, this.runtime.wallClock());
    return { ...this.first, cert };
  }

  async otherKey(): Promise<TlsFiles> {
    return { ...this.first, ...(await createLeaf(this.authority, request(50), this.runtime.wallClock())) };
  }

  family(name: string): unknown {
    return this.reloader
      .metrics()
      .find((family) => family.name === name)
      ?.samples.map(({ labels, value }) => [...Object.values(labels), value]);
  }
}

let world: World;
beforeEach(async () => {
  world = await World.start(100);
});

describe('certificates of a running server', () => {
  test('make it unready from their expiry until their renewal', async () => {
    world = await World.start(1, 0);
    expect(world.reloader.readiness().ok).toBe(true);
    await world.virtual.advance(2 * DAY_MS);
    expect(world.reloader.readiness()).toMatchObject({ ok: false, detail: expect.stringContaining('expired at') });
    world.files = await world.renewed();
    await world.reloader.reload();
    expect(world.reloader.readiness().ok).toBe(true);
  });

  test('are reloaded after a renewal, at the next poll or on request', async () => {
    await world.virtual.advance(3 * POLL_MS);
    expect(world.applied).toEqual([]);
    const renewed = await world.renewed();
    world.files = renewed;
    await world.virtual.advance(POLL_MS);
    expect(world.applied).toEqual([renewed]);
    expect(world.log.at(-1)).toMatch(/^info certificate\.taken commonName=it spkiPin=/);
    world.files = await world.renewed();
    await world.reloader.reload();
    expect(world.applied).toHaveLength(2);
    expect(world.family('flotilla_certificate_reloads_total')).toEqual([
      ['taken', 2],
      ['refused', 0],
    ]);
  });

  test('are reloaded only on request if polling is off', async () => {
    world = await World.start(100, 0);
    world.files = await world.renewed();
    await world.virtual.advance(DAY_MS);
    expect(world.applied).toEqual([]);
    await world.reloader.reload();
    expect(world.applied).toHaveLength(1);
  });

  test('stay in use while the new files are invalid, which is logged once', async () => {
    const other = await world.otherKey();
    world.files = { ...world.first, cert: other.cert };
    await world.virtual.advance(5 * POLL_MS);
    expect(world.applied).toEqual([]);
    expect(world.log.filter((line) => line.startsWith('error certificate.not_taken'))).toHaveLength(1);
    expect(world.log.at(-1)).toContain('not the key of the certificate');
    world.files = other;
    await world.virtual.advance(POLL_MS);
    expect(world.applied).toEqual([other]);
    world.files = new FlotillaError('InvalidConfig', { message: 'gone', details: { key: 'tlsKey', reason: 'gone' } });
    await world.virtual.advance(5 * POLL_MS);
    expect(world.log.filter((line) => line.includes('gone'))).toHaveLength(1);
  });

  test('are restored in all transports if one transport rejects the new ones', async () => {
    const renewed = await world.renewed();
    world.unusable = renewed.cert;
    world.files = renewed;
    await world.virtual.advance(POLL_MS);
    expect(world.applied).toEqual([renewed, world.first]);
    expect(world.reloader.status().sha256).toBe(
      validateIdentity(world.first, { nowMs: world.runtime.wallClock(), nodeId: 3 }).certificate.sha256,
    );
    expect(world.log.at(-1)).toContain('a transport says no');
  });

  test('stay in use if the new ones belong to another node', async () => {
    const now = world.runtime.wallClock();
    world.files = {
      ...world.first,
      ...(await createLeaf(world.authority, { ...request(9), nodeId: 4 } as LeafRequest, now)),
    };
    await world.reloader.reload();
    expect(world.applied).toEqual([]);
    expect(world.log.at(-1)).toContain('certificate of node 4, and this is node 3');
  });

  test('with a new key are loaded only after that key is pinned', async () => {
    const other = await world.otherKey();
    const { spkiPin } = validateIdentity(other, { nowMs: world.runtime.wallClock(), nodeId: 3 }).certificate;
    world.record = { nodeId: 3, spkiPins: [world.reloader.status().spkiPin] };
    world.files = other;
    await world.virtual.advance(3 * POLL_MS);
    expect(world.applied).toEqual([]);
    expect(world.log.filter((line) => line.includes(`members pin 3 --add ${spkiPin}`))).toHaveLength(1);
    world.record = { nodeId: 3, spkiPins: [...world.record.spkiPins, spkiPin] };
    await world.virtual.advance(POLL_MS);
    expect(world.applied).toEqual([other]);
  });

  test('with an unpinned key are logged once per set of pins', () => {
    const missing = (): string[] => world.log.filter((line) => line.startsWith('error certificate.key_not_on_record'));
    world.reloader.recordChanged();
    expect(missing()).toEqual([]);
    world.record = { nodeId: 3, spkiPins: ['ab'.repeat(32)] };
    world.reloader.recordChanged();
    world.reloader.recordChanged();
    expect(missing()).toHaveLength(1);
    world.record = { nodeId: 3, spkiPins: ['ab'.repeat(32), world.reloader.status().spkiPin] };
    world.reloader.recordChanged();
    expect(missing()).toHaveLength(1);
  });

  test('cause a daily warning in their last 30 days, and an error as soon as they expire', async () => {
    const said = (what: string): number => world.log.filter((line) => line.includes(what)).length;
    // Polling every minute for a hundred days would only slow the test.
    world = await World.start(100, 0);
    await world.virtual.advance(69 * DAY_MS);
    expect(said('certificate.expires_soon')).toBe(0);
    await world.virtual.advance(5 * DAY_MS);
    expect(said('certificate.expires_soon')).toBe(0);
    await world.virtual.advance(10 * DAY_MS);
    expect(said('certificate.expires_soon')).toBeGreaterThanOrEqual(9);
    expect(said('certificate.expires_soon')).toBeLessThanOrEqual(11);
    await world.virtual.advance(16 * DAY_MS + 7_200_000);
    expect(said('error certificate.expired')).toBe(1);
    expect(world.reloader.status().expiresInSeconds).toBeLessThan(0);
    world.files = await world.renewed();
    await world.reloader.reload();
    expect(world.reloader.status().expiresInSeconds).toBe(50 * 86_400);
    expect(world.family('flotilla_certificate_expiry_seconds')).toEqual([
      ['node', 50 * 86_400],
      ['authority', expect.any(Number)],
    ]);
  });

  test('are no longer polled after the server stops', async () => {
    world.reloader[Symbol.dispose]();
    world.files = await world.renewed();
    await world.virtual.advance(DAY_MS);
    expect(world.applied).toEqual([]);
  });
});
