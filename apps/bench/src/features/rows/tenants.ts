import { readFile } from 'node:fs/promises';
import { PATIENT } from '../amounts.js';
import type { Cluster } from '../cluster.js';
import type { Feature, Trial } from '../feature.js';
import { COPY, creation, GET, INSERT, INSERT_MIB, SELECT } from '../floors.js';
import { fillTenant, issuesOf, teamsOf, VALUE } from '../inputs.js';
import { drain, repeat } from '../repeat.js';

const CALLS = 10;
const FILE = { unit: 'MiB', input: 'MiB', sizes: [2, 30], floor: COPY } as const;
const TENANTS = { unit: 'tenant', input: 'tenants', sizes: [20, 200] } as const;

/** @param read Makes `CALLS` queries, each for all rows of the tenant */
function largeResult(through: string, read: (trial: Trial, key: string) => Promise<unknown>): Feature {
  return {
    name: `large result, ${through}`,
    unit: 'row',
    input: 'rows',
    sizes: [500, 10_000],
    floor: SELECT,
    async prepare(trial) {
      const { cluster, size } = trial;
      const key = await cluster.shared(`rows${size}`, (each) =>
        teamsOf(cluster).of(each, PATIENT).fill(size, VALUE.length),
      );
      return () => read(trial, key).then(() => CALLS * size);
    },
  };
}

/** The key of a tenant of so many MiB. */
function largeTenant(cluster: Cluster, mib: number): Promise<string> {
  return cluster.shared(`large${mib}`, (key) => fillTenant(cluster, key, mib));
}

function copyOut(through: string, copy: (cluster: Cluster, key: string, path: string) => Promise<unknown>): Feature {
  return {
    ...FILE,
    name: `copy a tenant out, ${through}`,
    async prepare({ cluster, size, path }) {
      const key = await largeTenant(cluster, size);
      return () => copy(cluster, key, path).then(() => size);
    },
  };
}

function copyIn(through: string, copy: (cluster: Cluster, key: string, path: string) => Promise<unknown>): Feature {
  return {
    ...FILE,
    name: `copy a tenant in and query it, ${through}`,
    async prepare({ cluster, size, name, path }) {
      await cluster.member.call('copyOut', await largeTenant(cluster, size), path);
      return async () => {
        await copy(cluster, name, path);
        await teamsOf(cluster).of(name, PATIENT).last(1);
        return size;
      };
    },
  };
}

function overAllTenants(through: string, ask: (cluster: Cluster, prefix: string) => Promise<unknown>): Feature {
  return {
    ...TENANTS,
    name: `query over all tenants, ${through}`,
    floor: GET,
    async prepare({ cluster, size }) {
      const prefix = await cluster.shared(`asked${size}`, (each) =>
        cluster.member.call('createTenants', 'team', each, size),
      );
      return () => ask(cluster, `${prefix}-`).then(() => size);
    },
  };
}

export const TENANT_ROWS: readonly Feature[] = [
  {
    ...TENANTS,
    name: 'new tenant, 20 migrations, member',
    floor: creation(20),
    prepare:
      ({ cluster, size, name }) =>
      () =>
        cluster.member.call('createTenants', 'team', name, size),
  },
  {
    ...TENANTS,
    name: 'new tenant, 200 migrations, member',
    sizes: [10, 100],
    floor: creation(200),
    prepare:
      ({ cluster, size, name }) =>
      () =>
        cluster.member.call('createTenants', 'aged', name, size),
  },
  overAllTenants('client', (cluster, prefix) => drain(teamsOf(cluster).list({ prefix, query: 'count' }))),
  {
    ...overAllTenants('command', (cluster, prefix) =>
      cluster.command('tenant', 'query', 'count', '--database', 'team', '--prefix', prefix, '--sum'),
    ),
    since: '0.12.0',
  },
  largeResult('member', ({ cluster, size }, key) => cluster.member.call('readRows', key, size, CALLS)),
  largeResult('client', ({ cluster, size }, key) => repeat(CALLS, () => teamsOf(cluster).of(key).last(size))),
  largeResult('http', ({ cluster, size }, key) =>
    repeat(CALLS, () =>
      cluster.http('POST', 'query', JSON.stringify({ machine: 'team', key, name: 'last', args: [size] })),
    ),
  ),
  {
    name: 'bulk insert of arguments, client',
    unit: 'row',
    input: 'rows',
    sizes: [200, 5_000],
    // The arguments of a call may have 1,020 KiB.
    sizeMax: 7_000,
    floor: INSERT,
    async prepare({ cluster, size, name }) {
      const [tenant, issues] = [teamsOf(cluster).of(name), issuesOf(size)];
      await tenant.add();
      return async () => size * (await repeat(CALLS, () => tenant.insert(issues)));
    },
  },
  {
    ...FILE,
    name: 'bulk insert in SQL and a query, client',
    floor: INSERT_MIB,
    async prepare({ cluster, size, name }) {
      await teamsOf(cluster).of(name).add();
      return () => fillTenant(cluster, name, size).then(() => size);
    },
  },
  copyOut('member', (cluster, key, path) => cluster.member.call('copyOut', key, path)),
  copyOut('command', (cluster, key, path) => cluster.command('tenant', 'copy-to', path, key, '--database', 'team')),
  copyIn('member', (cluster, key, path) => cluster.member.call('copyIn', key, path)),
  copyIn('http', async (cluster, key, path) =>
    cluster.http('PUT', `tenant?database=team&key=${key}`, await readFile(path)),
  ),
];
