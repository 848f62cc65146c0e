import { expect, test } from 'vitest';
import type { DenoPermission } from './deno.js';
import { lacksQuicPermissions, requireServePermissions } from './serve-permissions.js';

const config = {
  node: {
    listen: ['wss://10.0.0.1:7101', 'ws://[::1]:7102'],
    seeds: ['wss://10.0.0.1:7101', 'wss://node2.example:7101', 'wss://10.0.0.3'],
  },
  http: 'http://127.0.0.1:7201',
  dataFolder: '/var/lib/flotilla',
  dataMount: undefined,
  tls: { ca: '/etc/ca.pem', cert: '/etc/cert.pem', key: '/etc/key.pem' },
};

/** The flags that are reported as missing if `has` is granted. */
function missing(
  has: (needed: DenoPermission) => boolean,
  exists: (path: string) => boolean = () => true,
  listen: readonly string[] = config.node.listen,
): string {
  const permission = (needed: DenoPermission): 'granted' | 'prompt' => (has(needed) ? 'granted' : 'prompt');
  try {
    requireServePermissions({ ...config, node: { ...config.node, listen } }, { permission, hasQuic: false }, exists);
    return '';
  } catch (error) {
    expect(error).toMatchObject({ code: 'InvalidConfig' });
    return /; add (.*) to "deno run"/.exec((error as Error).message)?.[1] ?? String(error);
  }
}

test('without any permission, one error lists all the flags that the server needs', () => {
  expect(missing(() => false).split(' ')).toEqual([
    // A name is looked up, which Deno allows for the whole name only; an address without a port has the usual one.
    '--allow-net=10.0.0.1:7101,[::1]:7102,node2.example,10.0.0.3:443,127.0.0.1:7201',
    '--allow-read=/var/lib/flotilla,/etc/ca.pem,/etc/cert.pem,/etc/key.pem',
    '--allow-write=/var/lib/flotilla',
    '--allow-sys=statfs',
  ]);
});

test('with all these flags, the check passes', () => {
  expect(missing(() => true)).toBe('');
});

test('the error names only the missing permission', () => {
  expect(missing((needed) => needed.name !== 'sys')).toBe('--allow-sys=statfs');
  expect(missing((needed) => !(needed.name === 'net' && String(needed.host).endsWith(':7201')))).toBe(
    '--allow-net=127.0.0.1:7201',
  );
});

test('dataMount needs read permission for the mount point and its parent', () => {
  const deno = {
    permission: ({ name }: DenoPermission) => (name === 'read' ? ('prompt' as const) : ('granted' as const)),
    hasQuic: false,
  };
  expect(() => requireServePermissions({ ...config, dataMount: '/var/lib' }, deno)).toThrow(
    '--allow-read=/var/lib/flotilla,/var/lib,/var,/etc/ca.pem',
  );
});

test('QUIC needs --unstable-net, and permission for the port that it dials from', () => {
  const listen = ['quic://10.0.0.1:7101'];
  expect(missing(() => true, undefined, listen)).toBe('--unstable-net');
  expect(missing((needed) => needed.name !== 'net', undefined, listen)).toMatch(
    /^--allow-net=10\.0\.0\.1:7101,.*,0\.0\.0\.0:0 --unstable-net$/,
  );
});

test.each([
  ['quic://10.0.0.2:7101', '0.0.0.0:0'],
  ['quic://[2001:db8::2]:7101', '[::]:0'],
  ['quic://[::1]:7101', '[::1]:0'],
  ['quic://127.0.0.1:7101', '127.0.0.1:0'],
])('the seed %s is dialled from %s', (seed, from) => {
  const permission = (needed: DenoPermission) =>
    needed.name === 'net' && String(needed.host).endsWith(':0') ? 'prompt' : 'granted';
  const node = { ...config.node, seeds: [seed] };
  expect(() => requireServePermissions({ ...config, node }, { permission, hasQuic: true }, () => true)).toThrow(
    `add --allow-net=${from} to`,
  );
});

test('a missing data folder needs read permission for its parents, and none is read without it', () => {
  const looked: string[] = [];
  const exists = (path: string): boolean => {
    looked.push(path);
    return path === '/var';
  };
  const mayRead = (allowed: readonly string[]) => (needed: DenoPermission) =>
    needed.name !== 'read' || needed.path.startsWith('/etc/') || allowed.includes(needed.path);
  expect(missing(mayRead(['/var/lib/flotilla']), exists)).toBe('--allow-read=/var/lib');
  expect(looked).toEqual(['/var/lib/flotilla']);
  expect(missing(mayRead(['/var/lib/flotilla', '/var/lib', '/var']), exists)).toBe('');
});

test('an embedded server needs no permission for HTTP', () => {
  const deno = { permission: () => 'granted' as const, hasQuic: false };
  expect(() => requireServePermissions({ ...config, http: '' }, deno, () => true)).not.toThrow();
});

test('a quic: listener beyond loopback wants the permission for all hosts', () => {
  const someHosts = {
    permission: (asked: DenoPermission) => (asked.name === 'net' && asked.host === undefined ? 'prompt' : 'granted'),
  } as const;
  expect(lacksQuicPermissions(['quic://10.0.0.1:7101'], someHosts)).toBe(true);
  expect(lacksQuicPermissions(['quic://127.0.0.1:7101', 'wss://10.0.0.1:7101'], someHosts)).toBe(false);
  expect(lacksQuicPermissions(['quic://10.0.0.1:7101'], { permission: () => 'granted' })).toBe(false);
});

test.each([
  ['https://s3.example.com/bucket', '--allow-net=s3.example.com'],
  ['/mnt/backups', '--allow-read=/mnt/backups --allow-write=/mnt/backups'],
])('backups to %s need %s', (backupsTo, flags) => {
  const deno = { permission: () => 'prompt' as const, hasQuic: false };
  const only = { node: { listen: [] }, http: '', dataFolder: '', backupsTo };
  expect(() => requireServePermissions(only, deno)).toThrow(`add ${flags} to`);
});
