import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type { FlotillaClient } from '@flotilla/client';
import { Fleet, temporaryFolder, type TemporaryFolder, until } from '@flotilla/fleet';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect } from '../../../packages/6-entry/flotilla/src/connect.js';
import { SvidAuthority, writeSvid } from '../../../packages/4-applications/node/test/trust-domain.js';
import { cert, tlsFlags, type TlsSettings } from './harness/certificates.js';
import { CountingLoad } from './harness/counters.js';
import { run } from './harness/program.js';

const DOMAIN = 'spiffe://example.org';
const SERVERS = `${DOMAIN}/db/*`;
const SETTINGS = {
  spiffeMembers: [SERVERS],
  spiffeAdmins: [`${DOMAIN}/ops`],
  spiffeClients: [`${DOMAIN}/apps/*`],
  spiffeReaders: [`${DOMAIN}/apps/report`],
};
const MEMBERS = ['db/1', 'db/2', 'db/3'];

describe('a cluster whose certificates are X.509-SVIDs', () => {
  let folder: TemporaryFolder;
  let signer: SvidAuthority;
  let bundle: SvidAuthority[];
  let servers: Fleet;
  let client: FlotillaClient;

  const filesOf = (path: string): TlsSettings => ({
    tlsCa: join(folder.path, path, 'ca.pem'),
    tlsCert: join(folder.path, path, 'cert.pem'),
    tlsKey: join(folder.path, path, 'key.pem'),
  });

  /** Gives a workload a new key. Its files disagree for a moment. */
  async function renew(path: string, id = path): Promise<TlsSettings> {
    await writeSvid(join(folder.path, path), await signer.issue(`${DOMAIN}/${id}`), bundle, () => setTimeout(50));
    return filesOf(path);
  }

  async function as(path: string, ...args: string[]): ReturnType<typeof run> {
    const endpoints = `--endpoints=${servers.endpoints.join(',')}`;
    return await run([...args, endpoints, `--spiffe-servers=${SERVERS}`, ...tlsFlags(await renew(path))]);
  }

  async function open(path: string, spiffeServers = SERVERS): Promise<FlotillaClient> {
    await renew(path);
    return await connect(servers.endpoints, { tls: join(folder.path, path), spiffeServers, requestTimeoutMs: 60_000 });
  }

  async function renewAll(): Promise<void> {
    await Promise.all([...MEMBERS, 'apps/shop'].map((path) => renew(path)));
    const pins = await Promise.all(MEMBERS.map(async (path) => (await cert('show', filesOf(path).tlsCert)).spkiPin));
    await servers.until('all servers have their new keys', (statuses) =>
      statuses.every(({ certificate }) => pins.includes(certificate?.spkiPin ?? '')) ? undefined : 'not yet',
    );
  }

  beforeAll(async () => {
    folder = await temporaryFolder();
    signer = await SvidAuthority.create('example.org');
    bundle = [signer];
    await Promise.all(MEMBERS.map((path) => renew(path)));
    servers = await Fleet.start(join(folder.path, 'cluster'), {
      groups: 2,
      settings: { ...SETTINGS, tlsReloadMs: 20 },
      perServer: (place) => ({ ...filesOf(`db/${place}`) }),
    });
    client = await open('apps/shop');
    await until('all ids are on record', async () =>
      (await client.admin.members.list()).every(({ spiffeIds }) => spiffeIds),
    );
  });
  afterAll(async () => {
    await client?.close();
    await servers?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
  });

  test('members list shows the ids, and status has no warning of certificates that last an hour', async () => {
    const { stdout } = await as('apps/report', 'members', 'list');
    for (const path of MEMBERS) expect(stdout).toContain(`${DOMAIN}/${path}`);
    const status = await as('apps/report', 'status');
    expect(status).toMatchObject({ code: 0, stdout: expect.not.stringContaining('certificate') });
  });

  test('all keys and then the authority rotate under load, and servers restart with new keys: no call fails', async () => {
    await using load = new CountingLoad(client, 'rotation', 4);
    await renewAll();
    await load.goesOn();
    const next = await SvidAuthority.create('example.org');
    bundle = [signer, next];
    await renewAll();
    signer = await SvidAuthority.create('example.org', next);
    await renewAll();
    bundle = [next];
    await renewAll();
    // Every connection is opened again, the client's too.
    for (const [place, path] of MEMBERS.entries()) {
      await servers.at(place + 1).kill();
      await renew(path);
      servers.at(place + 1).start();
      await servers.settled();
      await load.goesOn();
    }
    await load.verify();
    await servers.caughtUp();
  });

  test('a neighbour in the trust domain is refused, as a client and as a member', async () => {
    await expect(open('db2/neighbour')).rejects.toThrow(`${DOMAIN}/db2/neighbour is not in spiffeMembers`);
    const settings = { ...(await renew('apps/joiner')), spiffeMembers: [SERVERS, `${DOMAIN}/apps/joiner`] };
    const joiner = await servers.add('joiner', { ...settings, joinRetryMaxAttempts: 1 });
    const { code, stderr } = await joiner.start().ended;
    servers.list.pop();
    expect(code).not.toBe(0);
    expect(stderr).toContain(`is not a node's: it names ${DOMAIN}/apps/joiner`);
  });

  test('a client refuses servers with another id than it expects', async () => {
    await expect(open('ops', `${DOMAIN}/other`)).rejects.toThrow('is not a server according to spiffeServers');
  });

  test('an id has the rights of its role', async () => {
    await using reader = await open('apps/report');
    expect(await reader.get('missing')).toBeUndefined();
    await expect(reader.put('a', 'b')).rejects.toMatchObject({ code: 'PermissionDenied' });
    await expect(client.admin.members.add()).rejects.toMatchObject({ code: 'PermissionDenied' });
  });

  test('a revoked id loses its connections, a new key does not help, and a backup holds the revocation', async () => {
    await using leaked = await open('apps/leaked');
    await leaked.put('a', 'b');
    expect(await as('ops', 'cert', 'revoke', `${DOMAIN}/apps/leaked`)).toMatchObject({ code: 0 });
    await expect(leaked.put('a', 'c', { timeoutMs: 1_000 })).rejects.toThrow();
    expect((await client.get('a'))?.text()).toBe('b');
    await expect(open('apps/leaked')).rejects.toThrow('was revoked');
    const backup = join(folder.path, 'backup');
    await as('ops', 'backup', backup);
    const { stdout } = await run(['restore', backup, '--json', '--data-folder', join(folder.path, 'restored')]);
    expect(JSON.parse(stdout)).toMatchObject({ access: { revokedCertificates: 1 } });
  });

  test('neither the caller’s own id nor those of a majority can be revoked', async () => {
    await using ops = await open('ops');
    const { revoke } = ops.admin.certificates;
    await expect(revoke(`${DOMAIN}/ops`)).rejects.toThrow('the id of this connection');
    await expect(revoke([`${DOMAIN}/db/1`, `${DOMAIN}/db/2`])).rejects.toMatchObject({
      code: 'UnsafeMembershipChange',
    });
  });

  test('a member that shows another id than the one on record is refused until that is pinned', async () => {
    const server = servers.at(3);
    const { id = 0 } = (await client.admin.members.list()).find(({ name }) => name === server.name) ?? {};
    await server.kill();
    await renew('db/3', 'db/renamed');
    const process = server.start();
    await until('it is refused', () => process.lastOutput.includes(`members pin ${id} --add ${DOMAIN}/db/renamed`));
    const change = ['--add', `${DOMAIN}/db/renamed`, `${DOMAIN}/db/3`];
    expect(await as('ops', 'members', 'pin', String(id), ...change)).toMatchObject({ code: 0 });
    await servers.linked();
  });
});
