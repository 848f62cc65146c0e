import { copyFile, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Fleet, type Server, temporaryFolder, type TemporaryFolder, until } from '@flotilla/fleet';
import { systemRuntime } from '@flotilla/runtime/system';
import { quicTransport } from '@flotilla/transport-quic';
import { webSocketTransport } from '@flotilla/transport-ws';
import {
  ClientCapability,
  decodeRefusal,
  encodeHello,
  encodeRefusal,
  type Hello,
  WIRE_VERSIONS,
} from '@flotilla/wire/internal';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { cert, Certificates, tlsFlags, tlsOf, type TlsSettings } from './harness/certificates.js';
import { connect, type TestClient } from './harness/client.js';
import { loadEachTest } from './harness/counters.js';
import { parsePrometheus } from './harness/prometheus.js';
import { NO_COMPLAINT, run, statusOfThree } from './harness/program.js';

const RELOAD_MS = 200;

describe('flotilla cert', () => {
  let folder: TemporaryFolder;
  let certificates: Certificates;
  beforeAll(async () => {
    folder = await temporaryFolder();
    certificates = await Certificates.make(join(folder.path, 'made'));
  });
  afterAll(async () => {
    await folder?.[Symbol.asyncDispose]();
  });

  test('reports the files it created, as text and as JSON, and makes keys readable only by their owner', async () => {
    const files = await certificates.node('n', { nodeId: 7 });
    expect((await stat(files.tlsKey)).mode & 0o777).toBe(0o600);
    expect((await stat(join(certificates.authority, 'ca.key'))).mode & 0o777).toBe(0o600);
    const shown = await run(['cert', 'show', files.tlsCert]);
    expect(shown).toMatchObject({ code: 0, stderr: '' });
    expect(shown.stdout).toMatch(/certificate +node 7 \(node, bound to node 7\)/);
    expect(shown.stdout).toMatch(/names +node\.flotilla, node-7\.node\.flotilla, 127\.0\.0\.1/);
    expect(await cert('show', files.tlsCert)).toMatchObject({ role: 'node', nodeIds: [7], valid: true });
  });

  test('overwrites no file unless asked to, and explains invalid input', async () => {
    const made = await certificates.client('c');
    const before = await readFile(made.tlsKey, 'utf8');
    const again = [
      'cert',
      'client',
      '--role',
      'admin',
      '--ca',
      certificates.authority,
      '--out',
      join(certificates.folder, 'c'),
    ];
    const refused = await run(again);
    expect(refused).toMatchObject({ code: 2, stdout: '' });
    expect(refused.stderr).toMatch(/cert\.pem exists; nothing was written/);
    expect(await readFile(made.tlsKey, 'utf8')).toBe(before);
    expect(await run([...again, '--overwrite'])).toMatchObject({ code: 0 });
    expect(await readFile(made.tlsKey, 'utf8')).not.toBe(before);
    const out = ['--out', join(certificates.folder, 'x')];
    const wrong: readonly (readonly [readonly string[], RegExp])[] = [
      [['node', '--ca', join(certificates.folder, 'none'), ...out], /cannot be read.*flotilla cert ca --out/],
      [['node', '--ca', certificates.authority, '--host', 'node.flotilla', ...out], /is not a valid host/],
      [['node', '--ca', certificates.authority, '--browser', '--days', '14', ...out], /13 days/],
      [['node', '--ca', certificates.authority, '--days', '36500', ...out], /outlive its authority/],
      [['client', '--ca', certificates.authority, ...out], /--role/],
      [['node', '--ca', certificates.authority, '--node-id', '', ...out], /--node-id/],
      [
        ['client', '--role', 'admin', '--ca', certificates.authority, '--name', 'node.flotilla', ...out],
        /is not a valid name/,
      ],
      [['renew', made.tlsKey, '--ca', certificates.authority], /holds no certificate/],
      [['show', join(certificates.folder, 'none')], /cannot be read/],
      [['node', '--ca', certificates.authority], /--out/],
    ];
    for (const [args, message] of wrong) {
      const ran = await run(['cert', ...args]);
      expect(ran, args.join(' ')).toMatchObject({ code: 2, stdout: '' });
      expect(ran.stderr).toMatch(message);
    }
    await expect(stat(join(certificates.folder, 'x'))).rejects.toThrow('ENOENT');
  });
});

/** Three servers that listen on QUIC and WebSocket, each with a certificate that names it. */
async function startCluster(
  folder: string,
): Promise<{ certificates: Certificates; ofNode: TlsSettings[]; servers: Fleet }> {
  const certificates = await Certificates.make(join(folder, 'certificates'));
  const ofNode = await Promise.all([1, 2, 3].map((nodeId) => certificates.node(`node-${nodeId}`, { nodeId })));
  const servers = await Fleet.start(join(folder, 'cluster'), {
    groups: 2,
    perServer: (place, port) => {
      const listen = [`quic://127.0.0.1:${port}`, `wss://127.0.0.1:${port}`];
      return { ...ofNode[place - 1], tlsReloadMs: RELOAD_MS, listen };
    },
  });
  return { certificates, ofNode, servers };
}

describe('identities in a cluster with mutual TLS', () => {
  let folder: TemporaryFolder;
  let certificates: Certificates;
  /** The files that each server uses now. */
  let ofNode: TlsSettings[];
  let person: TlsSettings;
  let servers: Fleet;
  let connected: TestClient;

  beforeAll(async () => {
    folder = await temporaryFolder();
    ({ certificates, ofNode, servers } = await startCluster(folder.path));
    person = await certificates.client('person');
    connected = await connect(servers.endpoints, { tls: await tlsOf(person) });
  });
  afterAll(async () => {
    await connected?.[Symbol.asyncDispose]();
    await servers?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
  });
  const load = loadEachTest(4, () => ({ client: connected.client, servers }));

  const flags = (): string[] => [...tlsFlags(person), `--endpoints=${servers.endpoints.join(',')}`];
  const filesOf = (node: number): TlsSettings => ofNode[node - 1] ?? expect.fail('no such node');
  const third = (): Server => servers.at(3);
  const linked = async (): Promise<void> => {
    await servers.linked();
    await servers.settled();
  };
  const isLinked = async (server: Server): Promise<boolean> =>
    (await server.status()).peers.every((peer) => peer.connected);

  /** Sends a hello to server 1 with a certificate. Returns the error's code and message, or `accepted`. */
  const greet = async (scheme: string, files: TlsSettings, claim: Partial<Hello>): Promise<string> => {
    const options = { runtime: systemRuntime, tls: await tlsOf(files) };
    await using transport = scheme === 'quic:' ? quicTransport(options) : webSocketTransport(options);
    const hello: Hello = {
      role: 'peer',
      versions: WIRE_VERSIONS,
      clusterId: connected.client.clusterId,
      nodeId: 0,
      incarnation: undefined,
      clusterEpoch: 0,
      hostEpoch: 1,
      addresses: [],
      capabilities: [0, ClientCapability.backsUpDatabases],
      ...claim,
    };
    try {
      await transport.dial((servers.list[0]?.listen ?? '').replace('wss:', scheme), {
        handshake: {
          hello: () => encodeHello(hello),
          verify: () => undefined,
          refusal: encodeRefusal,
          refused: (bytes) => decodeRefusal(bytes),
        },
      });
      return 'accepted';
    } catch (error) {
      return String(error);
    }
  };

  describe.each(['wss:', 'quic:'])('over %s', (scheme) => {
    /** The hello that the second node would send after its next start. */
    const second = async (): Promise<Partial<Hello>> => {
      const two = (await connected.client.admin.members.list()).find(({ id }) => id === 2);
      return { nodeId: 2, incarnation: two?.incarnation, hostEpoch: 1_000 };
    };

    test('a client certificate is accepted for a client, but not for a node or a join', async () => {
      expect(await greet(scheme, person, { role: 'client' })).toBe('accepted');
      expect(await greet(scheme, person, await second())).toMatch(
        /Unauthorized: .* speaks as a node, and its certificate is not a node's/,
      );
      const joiner = { clusterId: undefined, incarnation: 'ab'.repeat(8) };
      expect(await greet(scheme, person, joiner)).toMatch(/Unauthorized: .*not a node's/);
      await load.goesOn();
      expect(await isLinked(third())).toBe(true);
    });

    test('a role limits a certificate; once revoked it is cut off and refused, also after a renewal', async () => {
      const files = await certificates.client(`${scheme.slice(0, -1)}-reader`, 'read-only');
      const endpoints = servers.list.map(({ listen }) => listen.replace('wss:', scheme));
      await using reader = await connect(endpoints, { tls: await tlsOf(files) });
      await expect(reader.client.put('role', '1')).rejects.toThrow('PermissionDenied');
      await expect(reader.client.admin.tokens.revoke('ada')).rejects.toThrow('PermissionDenied');
      expect(await reader.client.get('role')).toBeUndefined();
      expect(await greet(scheme, files, await second())).toMatch(/not a node's/);
      expect(await run(['cert', 'revoke', files.tlsCert, ...flags()])).toMatchObject({ code: 0 });
      // A slow computer also causes timeouts, so only one that names the revocation counts.
      await until('the reader is cut off for its revoked key', async () => {
        const failure = await reader.client
          .get('role', { timeoutMs: 500 })
          .then(() => expect.fail('it still reads'), String);
        return failure.includes('was revoked');
      });
      const renewed = await cert('renew', files.tlsCert, '--ca', certificates.authority);
      expect(renewed).toMatchObject({ clientRole: 'read-only' });
      expect(await greet(scheme, files, { role: 'client' })).toMatch(/Unauthorized: .* was revoked/);
    });

    test('the certificate of one node cannot authenticate another node, even with that node’s disk', async () => {
      const name = scheme.slice(0, -1);
      const nine = await certificates.node(`${name}-9`, { nodeId: 9 });
      expect(await greet(scheme, nine, await second())).toMatch(
        /Unauthorized: .* speaks as node 2, and its certificate is that of node 9/,
      );
      // A certificate of the authority that names no node is refused too, because its key is not pinned.
      const loose = await certificates.node(`${name}-loose`);
      expect(await greet(scheme, loose, await second())).toMatch(
        /Unauthorized: node 2 .* shows the key [0-9a-f]{64}, which is not on record/,
      );
      await load.goesOn();
      expect(await isLinked(third())).toBe(true);
    });
  });

  test('a revocation of the caller’s own key, or of a majority, is refused', async () => {
    const { members, certificates: admin } = connected.client.admin;
    await expect(admin.revoke((await cert('show', person.tlsCert)).spkiPin)).rejects.toThrow('key of this connection');
    const pins = (await members.list()).slice(0, 2).flatMap(({ spkiPins }) => spkiPins);
    await expect(admin.revoke(pins)).rejects.toThrow('UnsafeMembershipChange');
  });

  test('a token from the command line has its grants on every server, until its subject is revoked', async () => {
    const key = join(folder.path, 'token-key.json');
    expect(await run(['token', 'key', 'create', '--out', key, ...flags()])).toMatchObject({ code: 0 });
    expect((await stat(key)).mode & 0o777).toBe(0o600);
    const { stdout } = await run(['token', 'create', '--key', key, '--subject', 'ada', '--write', 'ada/']);
    const options = { tls: await tlsOf(person), token: stdout.trim() };
    await using ada = await connect(servers.endpoints, options);
    await Promise.all(Array.from({ length: 8 }, (_, index) => ada.client.put(`ada/${index}`, '1')));
    await expect(ada.client.get('ada/1')).rejects.toThrow('PermissionDenied');
    await ada.client.close();
    expect(await run(['token', 'revoke', 'ada', ...flags()])).toMatchObject({ code: 0 });
    await expect(connect(servers.endpoints, options)).rejects.toThrow('the token was revoked');
  });

  test('a server with an invalid certificate explains the problem at startup and writes nothing', async () => {
    const at = Date.now();
    const { createAuthority, createLeaf, openAuthority } = await import('@flotilla/node/internal/issue');
    const read = async (name: string): Promise<string> => await readFile(join(certificates.authority, name), 'utf8');
    const authority = await openAuthority(await read('ca.pem'), await read('ca.key'));
    const other = await createAuthority('another authority', 9, at);
    const files = async (name: string, changes: { cert?: string; key?: string; ca?: string }): Promise<TlsSettings> => {
      const settings = await certificates.node(name, { nodeId: 4 });
      for (const [path, text] of [
        [settings.tlsCert, changes.cert],
        [settings.tlsKey, changes.key],
        [settings.tlsCa, changes.ca],
      ] as const) {
        if (text !== undefined) await writeFile(path, text);
      }
      return settings;
    };
    const node = { role: 'node', name: 'x', nodeId: 4, hosts: [], audience: 'nodes', days: 1 } as const;
    const DAY_MS = 86_400_000;
    const wrong: readonly (readonly [string, TlsSettings, RegExp])[] = [
      [
        'expired',
        await files('expired', await createLeaf(authority, node, at - 9 * DAY_MS)),
        /tlsCert: "x" expired at/,
      ],
      ['another key', await files('key', { key: (await createLeaf(authority, node, at)).key }), /tlsKey: not the key/],
      ['another authority', await files('other', { ca: other.cert }), /tlsCert: .*is signed by .*not in tlsCa/],
      ['an authority', await files('ca', { cert: other.cert, key: other.key }), /tlsCert: .*of an authority/],
      ['a client', await certificates.client('no-node'), /tlsCert: .*of a client/],
    ];
    const started: (readonly [Server, RegExp])[] = [];
    for (const [what, settings, message] of wrong) {
      started.push([await servers.add(`wrong-${what.replaceAll(' ', '-')}`, { ...settings }), message]);
      servers.list.pop();
    }
    await Promise.all(
      started.map(async ([server, message]) => {
        const { code, stderr } = await server.start().ended;
        expect(stderr, server.name).toMatch(message);
        expect(code, server.name).toBe(2);
        await expect(stat(server.data), server.name).rejects.toThrow('ENOENT');
      }),
    );
    const told = await servers.add('told-otherwise', {
      ...(await certificates.node('five', { nodeId: 5 })),
      nodeId: 4,
    });
    servers.list.pop();
    expect(await told.start().ended).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/of node 5, and this is node 4/),
    });
  });

  test('a server does not start if its data folder and its certificate name different nodes', async () => {
    const server = third();
    await server.stop();
    const { code, stderr } = await server.start({ ...(await certificates.node('node-8', { nodeId: 8 })) }).ended;
    expect(code).toBe(2);
    expect(stderr).toMatch(/tlsCert: names another node than the data folder: the id is 8, .*belongs to node 3/);
    server.start({ ...filesOf(3) });
    await linked();
  });

  test('a renewed certificate is loaded without a restart, and keeps its key and pin', async () => {
    const server = third();
    const before = (await server.status()).certificate;
    const renewed = await cert('renew', filesOf(3).tlsCert, '--ca', certificates.authority, '--days', '5');
    expect(renewed.spkiPin).toBe(before?.spkiPin);
    await until(
      'the server presents the renewed certificate',
      async () => (await server.status()).certificate?.sha256 === renewed.sha256,
    );
    expect((await server.status()).certificate?.notAfter).toBe(renewed.notAfter);
    await server.logs('certificate.taken');
    const families = parsePrometheus((await server.get('/metrics')).text);
    const expiry = families.get('flotilla_certificate_expiry_seconds')?.samples;
    const left = expiry?.find(({ labels }) => labels['certificate'] === 'node')?.value;
    expect(left).toBeGreaterThan(4 * 86_400);
    expect(left).toBeLessThanOrEqual(5 * 86_400);
    const status = await statusOfThree(flags());
    expect(status.stdout).toMatch(/certificate expires in 5 d/);
    // Also for connections made from now on, dialled and accepted.
    await servers.at(1).kill();
    servers.at(1).start();
    await linked();
  });

  test('SIGHUP reloads the certificate at once, and an unusable certificate is ignored', async () => {
    const server = third();
    await server.stop();
    server.start({ tlsReloadMs: 0 });
    await server.ready();
    const { tlsCert, tlsKey } = filesOf(3);
    const good = await readFile(tlsKey, 'utf8');
    await copyFile(filesOf(2).tlsKey, tlsKey);
    server.process.signal('SIGHUP');
    await server.logs('certificate.not_taken');
    expect(server.process.stderr).toMatch(/tlsKey: not the key of the certificate/);
    await writeFile(tlsKey, good);
    const renewed = await cert('renew', tlsCert, '--ca', certificates.authority, '--days', '90');
    server.process.signal('SIGHUP');
    await until(
      'the server presents the renewed certificate',
      async () => (await server.status()).certificate?.sha256 === renewed.sha256,
    );
    await linked();
    await load.goesOn();
    await server.stop();
    server.start({ tlsReloadMs: RELOAD_MS });
    await linked();
  });

  test('a server that comes back with another key is refused until an operator pins that key', async () => {
    const server = third();
    await server.stop();
    const next = await certificates.node('node-3-next', { nodeId: 3 });
    server.start({ ...next });
    const { spkiPin } = await cert('show', next.tlsCert);
    await server.logs('certificate.key_not_on_record');
    await until('others refuse it', () =>
      servers.list.slice(0, 2).every((server) => server.process.stderr.includes(`members pin 3 --add ${spkiPin}`)),
    );
    expect((await server.status()).peers.map((peer) => peer.connected)).toEqual([false, false]);
    await load.goesOn();
    expect(await run(['members', 'pin', '3', '--add', next.tlsCert, ...flags()])).toMatchObject({
      code: 0,
      stderr: NO_COMPLAINT,
    });
    await linked();
    const former = filesOf(3).tlsCert;
    ofNode[2] = next;
    expect(await run(['members', 'pin', '3', '--remove', former, ...flags()])).toMatchObject({
      code: 0,
      stderr: NO_COMPLAINT,
    });
    const listed = await connected.client.admin.members.list();
    expect(listed.find((member) => member.id === 3)?.spkiPins).toEqual([spkiPin]);
    expect(await isLinked(server)).toBe(true);
    const last = await run(['members', 'pin', '3', '--remove', spkiPin, ...flags()]);
    expect(last).toMatchObject({ code: 2, stderr: expect.stringContaining('would be left without a key') });
  });

  test('an unpinned key is rejected at once, even on open connections', async () => {
    const server = third();
    const spare = await certificates.node('node-3-spare', { nodeId: 3 });
    const { spkiPin } = await cert('show', spare.tlsCert);
    const present = (await server.status()).certificate?.spkiPin ?? '';
    const change = ['members', 'pin', '3', '--add', spkiPin, '--remove', present, ...flags()];
    expect(await run(change)).toMatchObject({ code: 0 });
    await until('its links are broken', async () => (await server.status()).peers.every((peer) => !peer.connected));
    for (const claim of [{ role: 'client' }, { clusterId: undefined, incarnation: 'ab'.repeat(8) }] as const)
      expect(await greet('wss:', filesOf(3), claim)).toMatch(/Unauthorized: .* was revoked/);
    await server.stop();
    ofNode[2] = spare;
    server.start({ ...spare });
    await linked();
  });
});

test('the authority of a QUIC cluster is rotated without a restart: trust both, renew all certificates, drop the old one', async () => {
  await using folder = await temporaryFolder();
  const { certificates, ofNode, servers } = await startCluster(folder.path);
  await using _ = servers;
  const schemes = async (): Promise<string> =>
    (await servers.statuses()).flatMap(({ peers }) => peers.map((peer) => peer.address?.split(':')[0])).join();
  await until('all links are QUIC', async () => (await schemes()) === 'quic,quic,quic,quic,quic,quic');

  const person = await certificates.client('person');
  const next = await Certificates.make(join(folder.path, 'next'), '--name', 'the next authority');
  const [former, coming] = await Promise.all(
    [certificates, next].map(async ({ authority }) => await readFile(join(authority, 'ca.pem'), 'utf8')),
  );
  const taken = (): number[] =>
    servers.list.map((server) => server.process.stderr.split('certificate.taken').length - 1);
  const eachTakes = async (change: (own: TlsSettings) => Promise<unknown>): Promise<void> => {
    const before = taken();
    for (const own of ofNode) await change(own);
    for (const server of servers.list) server.process.signal('SIGHUP');
    await until('all servers have loaded the certificate', () =>
      taken().every((count, place) => count > (before[place] ?? 0)),
    );
  };
  await eachTakes((own) => writeFile(own.tlsCa, `${former}${coming}`));
  await eachTakes((own) => cert('renew', own.tlsCert, '--ca', next.authority));
  await eachTakes((own) => writeFile(own.tlsCa, coming ?? ''));
  for (const server of servers.list) {
    await server.kill();
    server.start();
  }
  await servers.settled();
  await servers.linked();
  const mine = await next.client('me');
  const endpoints = `--endpoints=${servers.endpoints.join(',')}`;
  expect(await run(['members', 'list', ...tlsFlags(mine), endpoints])).toMatchObject({ code: 0 });
  const late = await run(['members', 'list', ...tlsFlags(person), endpoints, '--timeout-ms=3000']);
  expect(late).toMatchObject({ stdout: '', stderr: expect.stringContaining('certificate') });
});
