import { FRESH_CLIENTS } from './applications/fresh-clients-command.js';
import { ROUND_TRIPS } from './applications/round-trips-command.js';
import { AUTOMATIC_BACKUPS } from './backups/automatic-backups-command.js';
import { CORE } from './core/core-command.js';
import { CROWD } from './crowd/crowd-command.js';
import { ADDS, EXPIRY } from './everyday/everyday-command.js';
import { FAILOVER } from './failover/failover-command.js';
import type { Measurement } from './figures/measurement.js';
import { CLIENT_COST } from './groups/client-cost-command.js';
import { GROUPS } from './groups/groups-command.js';
import { IDLE } from './groups/idle-command.js';
import { RESTART } from './groups/restart-command.js';
import { SNAPSHOT } from './groups/snapshot-command.js';
import { LOCKS } from './locks/locks-command.js';
import { MACHINE_DEPLOY, MACHINE_FOLLOWED_SEARCHES } from './machines/deploy-command.js';
import { MACHINE_EFFECTS } from './machines/effects-command.js';
import { MACHINE_ENTRIES } from './machines/entries-command.js';
import { MACHINE_FOLLOWERS } from './machines/followers-command.js';
import { MACHINES } from './machines/machines-command.js';
import { MACHINE_SEARCH } from './machines/search-command.js';
import { MACHINE_TIMERS } from './machines/timers-command.js';
import { BACKUP } from './puts/backup-command.js';
import { DATA } from './puts/data-command.js';
import { ONE_GROUP, PUTS, TOGETHER } from './puts/puts-command.js';
import { SQLITE } from './sqlite/sqlite-command.js';
import { APPLICATION } from './tenants/application-command.js';
import { DATABASES } from './tenants/databases-command.js';
import { DURABLE_OBJECTS } from './tenants/durable-objects-command.js';
import { LARGE_TENANT } from './tenants/large-tenant-command.js';
import { TENANTS } from './tenants/tenants-command.js';
import { HTTP, TOKENS } from './web/web-command.js';

/** The benchmarks behind docs/reference/performance.md. */
export const MEASUREMENTS: readonly Measurement[] = [
  PUTS,
  TOGETHER,
  FRESH_CLIENTS,
  ROUND_TRIPS,
  DATA,
  ONE_GROUP,
  ADDS,
  EXPIRY,
  HTTP,
  TOKENS,
  CROWD,
  LOCKS,
  MACHINES,
  MACHINE_ENTRIES,
  MACHINE_SEARCH,
  MACHINE_DEPLOY,
  MACHINE_FOLLOWED_SEARCHES,
  MACHINE_TIMERS,
  MACHINE_EFFECTS,
  MACHINE_FOLLOWERS,
  GROUPS,
  CLIENT_COST,
  FAILOVER,
  SNAPSHOT,
  RESTART,
  BACKUP,
  AUTOMATIC_BACKUPS,
  SQLITE,
  TENANTS,
  APPLICATION,
  DURABLE_OBJECTS,
  LARGE_TENANT,
  DATABASES,
  IDLE,
  CORE,
];
