// Restarts, deploys, backups and splits. Each trial has a cluster of its own, which holds nothing but its input.
import { stat } from 'node:fs/promises';
import { MIB } from '../amounts.js';
import type { Cluster } from '../cluster.js';
import type { Feature } from '../feature.js';
import { ALTER, COPY, creation, NODE, OPEN } from '../floors.js';
import { fillTenant, teamsOf } from '../inputs.js';
import { repeat } from '../repeat.js';

const ownCluster = { runs: 'application' } as const;
const TENANTS = { unit: 'tenant', input: 'tenants', sizes: [20, 200], ownCluster } as const;
const STORED = { input: 'MiB', sizes: [4, 60], ownCluster } as const;

/** Stores so many tenants of 1 MiB. */
function store(cluster: Cluster, mib: number): Promise<number> {
  return repeat(mib, (number) => fillTenant(cluster, `t${number}`, 1), 4);
}

/** Closes all tenants. Queries of missing tenants then start the threads, and connect the client. */
async function restart(cluster: Cluster): Promise<void> {
  await cluster.restart();
  await repeat(200, (number) => teamsOf(cluster).of(`none${number}`).last(1), 4);
}

async function mibIn(path: string): Promise<number> {
  return (await stat(path)).size / MIB;
}

export const OPERATION_ROWS: readonly Feature[] = [
  {
    ...STORED,
    name: 'first call of a closed tenant, client',
    unit: 'call',
    sizes: [2, 30],
    floor: OPEN,
    async prepare({ cluster, size, name }) {
      await fillTenant(cluster, name, size);
      await restart(cluster);
      return () => repeat(1, () => teamsOf(cluster).of(name).last(1));
    },
  },
  {
    ...TENANTS,
    name: 'first calls of small closed tenants, client',
    floor: OPEN,
    async prepare({ cluster, size, name }) {
      await cluster.member.call('createTenants', 'team', name, size);
      await restart(cluster);
      return () => repeat(size, (number) => teamsOf(cluster).of(`${name}-${number}`).last(1));
    },
  },
  {
    ...TENANTS,
    name: 'migrate all tenants, member',
    floor: ALTER,
    async prepare({ cluster, size, name }) {
      await cluster.member.call('createTenants', 'moving', name, size);
      await cluster.deploy();
      return () => cluster.member.call('migrateAll').then(() => size);
    },
  },
  {
    ...TENANTS,
    name: 'split a group of tenants, member',
    sizes: [50, 500],
    floor: creation(20),
    since: '0.12.0',
    ownCluster: { ...ownCluster, numGroups: 1 },
    async prepare({ cluster, size, name }) {
      await cluster.member.call('createTenants', 'team', name, size);
      return () => cluster.member.call('split').then(() => size);
    },
  },
  {
    ...STORED,
    name: 'backup, command',
    unit: 'MiB',
    floor: COPY,
    async prepare({ cluster, size, path }) {
      await store(cluster, size);
      return () => cluster.command('backup', path).then(() => mibIn(path));
    },
  },
  {
    ...STORED,
    name: 'restore, command',
    unit: 'MiB',
    floor: COPY,
    async prepare({ cluster, size, path }) {
      await store(cluster, size);
      await cluster.command('backup', path);
      return () => cluster.command('restore', path, '--data-folder', `${path}-restored`).then(() => mibIn(path));
    },
  },
  {
    ...STORED,
    name: 'start until ready, member',
    unit: 'start',
    floor: NODE,
    async prepare({ cluster, size }) {
      await store(cluster, size);
      await cluster.stopMember(2);
      return () => repeat(1, () => cluster.startMember(2));
    },
  },
];
