// An operator's routes for the tenants of databases. Their commands and queries use the routes of machines.
import { FlotillaError, shown } from '@flotilla/errors/internal';
import { type MachinesReport, releaseTotals, rolloutTotals } from '@flotilla/kv/internal/endpoint';
import { DEFAULT_MACHINE, headKeyOf } from '@flotilla/protocol/internal';
import * as v from 'valibot';
import { type EventStream, jsonReply, type Reply, reply } from '../exchange.js';
import { reused } from '../idempotent-request.js';
import { Refusal } from '../refusals.js';
import { BYTES, type Call, type Route, route } from '../route.js';
import type { ServedDatabases, ServedTenants } from '../served-tenants.js';
import { admitForAllMachines } from './all-machines.js';
import { described, flag, integer, NO_KEY_FLAG, NOT_EMPTY, optional } from './fields.js';
import { FileTag } from './file-tag.js';
import { NAMES_MAX, NEXT_PAGE, PAGING } from './name-pages.js';

const KEY = optional(NOT_EMPTY, 'The key of the tenant.');

const DATABASE = optional(NOT_EMPTY, 'The name of the database in `machines`. Default: `default`.');

interface Address {
  readonly database?: string | undefined;
  readonly key?: string | undefined;
}

const headOf = ({ key, database }: Address): string => headKeyOf(key, database);

const list = route({
  id: 'listTenants',
  method: 'GET',
  path: '/v1/tenants',
  summary: 'Lists a page of the tenants, with their sizes.',
  input: v.strictObject({
    database: DATABASE,
    prefix: optional(v.string(), 'Only the keys that begin like this.'),
    ...PAGING,
  }),
  answer: v.object({
    tenants: v.array(
      v.object({
        key: v.nullable(v.string()),
        bytes: integer(0),
        migrations: described(integer(0), 'How many it is known to have.'),
        changedAtMs: v.number(),
      }),
    ),
    cursor: NEXT_PAGE,
  }),
  async run(call) {
    const { prefix = '', limit = NAMES_MAX, cursor } = call.input;
    return jsonReply(await tenantsFor(call, 'read').page({ prefix, limit, cursor }));
  },
});

const releases = route({
  id: 'listReleases',
  method: 'GET',
  path: '/v1/releases',
  summary: 'Lists the releases of a database on the members that answer, and the groups of a canary.',
  input: v.strictObject({ database: DATABASE }),
  answer: v.object({
    releases: v.array(
      v.object({
        id: v.optional(v.string()),
        name: optional(v.string(), 'The option `release` of the program.'),
        members: v.array(v.object({ id: integer(0), name: v.string() })),
        state: v.picklist(['checking', 'accepted', 'refused']),
        standing: v.optional(v.picklist(['held', 'withdrawn'])),
        migrations: v.array(v.string()),
        calls: optional(integer(0), 'During a canary: the calls that these members have run since it began.'),
        failures: optional(integer(0), 'How many of these calls have failed.'),
      }),
    ),
    canaryGroups: described(v.array(integer(0)), 'Empty unless the next release is held.'),
  }),
  async run(call) {
    const database = databaseIn(databasesFor(call, 'read'), call.input);
    const answers = await call.visitor.client.admin.statuses();
    const reports = answers.flatMap((answer) => (answer.reachable ? [answer.report] : []));
    const all = reports.flatMap(({ id, machines }) => {
      const reported = (machines as MachinesReport | undefined)?.databases?.[database];
      return reported === undefined ? [] : [{ ...reported, node: id }];
    });
    return jsonReply({
      releases: releaseTotals(all).map(({ nodes, ...release }) => ({
        ...release,
        members: reports.flatMap(({ id, name }) => (nodes.includes(id) ? [{ id, name }] : [])),
      })),
      canaryGroups: rolloutTotals(all)?.canaryGroups ?? [],
    });
  },
});

const rows = route({
  id: 'getTenantRows',
  method: 'GET',
  path: '/v1/tenant/rows',
  summary: 'Reads a page of one table of a tenant, as text.',
  input: v.strictObject({
    database: DATABASE,
    key: KEY,
    noKey: NO_KEY_FLAG,
    table: optional(NOT_EMPTY, 'Default: the first by name.'),
    offset: optional(integer(0), 'How many rows to skip.'),
    limit: PAGING.limit,
  }),
  answer: v.object({
    tables: v.array(v.string()),
    table: v.nullable(v.string()),
    columns: v.array(v.string()),
    rows: described(v.array(v.array(v.nullable(v.string()))), 'A blob is an SQL literal. A long value is cut.'),
    hasMore: v.boolean(),
  }),
  async run(call) {
    const { key, table, offset = 0, limit = NAMES_MAX } = call.input;
    const page = await tenantsFor(call, 'read').rows(key, { table, offset, limit }, call.request.signal);
    if (page === undefined) throw new Refusal(404, 'NotFound', 'no such tenant');
    return jsonReply(page);
  },
});

const copyOut = route({
  id: 'getTenant',
  method: 'GET',
  path: '/v1/tenant',
  summary: 'Copies a tenant to an ordinary SQLite file, as of one moment.',
  input: v.strictObject({ database: DATABASE, key: KEY, noKey: NO_KEY_FLAG }),
  answer: BYTES,
  async run(call) {
    const copy = await tenantsFor(call, 'read').copyOut(call.input.key, call.request.signal);
    if (copy === undefined) throw new Refusal(404, 'NotFound', 'no such tenant');
    const answer = download('getTenant', copy.body);
    answer.headers['content-length'] = String(copy.size);
    return answer;
  },
});

const replace = route({
  id: 'putTenant',
  method: 'PUT',
  path: '/v1/tenant',
  summary: 'Creates a tenant from a SQLite file or a backup, or replaces it in one step.',
  input: v.strictObject({
    database: DATABASE,
    key: KEY,
    noKey: NO_KEY_FLAG,
    baseline: optional(integer(0), 'How many of the first migrations the file has, if no tool has noted that in it.'),
    point: flag('With false, no point of the automatic backups is taken before a tenant is replaced.'),
  }),
  body: BYTES,
  takesFile: true,
  writes: 'in steps',
  keys: headOf,
  answer: v.object({
    received: described(v.string(), 'The size and the CRC-32C of the file.'),
    warning: optional(v.string(), 'Set if the tenant may lack timers.'),
  }),
  async run(call) {
    const [tenants, { key, baseline = 0, point = true }] = [tenantsFor(call, 'write'), call.input];
    const tag = new FileTag();
    const warning = await tenants.replace(key, tag.passing(call.request.chunks?.(tenants.fileBytesMax) ?? []), {
      baseline,
      point,
    });
    return jsonReply({ received: tag.text, warning });
  },
  // The digest of a request does not cover a file, which is read only after that is recorded.
  async confirm(_visitor, first, repeat) {
    const { received } = JSON.parse(first.body as string) as { readonly received: string };
    if (!(await FileTag.matches(received, repeat.chunks?.(Number.MAX_SAFE_INTEGER) ?? []))) throw reused();
  },
});

const remove = route({
  id: 'removeTenant',
  method: 'DELETE',
  path: '/v1/tenant',
  summary: 'Removes a tenant.',
  input: v.strictObject({ database: DATABASE, key: KEY, noKey: NO_KEY_FLAG }),
  writes: 'in steps',
  keys: headOf,
  answer: v.object({ removed: described(v.boolean(), 'Whether it existed.') }),
  async run(call) {
    return jsonReply({ removed: await tenantsFor(call, 'write').remove(call.input.key) });
  },
});

const backup = route({
  id: 'backUpTenants',
  method: 'GET',
  path: '/v1/backup',
  summary: 'Makes a backup of a cluster with databases. No token may do that.',
  input: v.strictObject({}),
  answer: BYTES,
  async run(call) {
    const databases = databasesFor(call, 'read');
    if (call.visitor.gate === undefined) return download('backUpTenants', await databases.backup());
    const action = 'export the cluster';
    throw new FlotillaError('PermissionDenied', {
      message: `no token may ${action}; use flotilla backup`,
      details: { action },
    });
  },
});

export const TENANT_ROUTES: readonly Route[] = [list, releases, rows, copyOut, replace, remove, backup];

function tenantsFor(call: Call<Address>, verb: 'read' | 'write'): ServedTenants {
  const databases = databasesFor(call, verb);
  return databases.tenantsOf(databaseIn(databases, call.input));
}

function databaseIn(databases: ServedDatabases, { database = DEFAULT_MACHINE }: Address): string {
  if (databases.names.includes(database)) return database;
  const advice = `Give one of ${databases.names.join(', ')} in the parameter database`;
  throw new Refusal(404, 'NotFound', `this member has no database ${shown(database)}. ${advice}`);
}

function databasesFor({ databases, visitor }: Call, verb: 'read' | 'write'): ServedDatabases {
  if (databases === undefined)
    throw new Refusal(404, 'NotFound', 'this route is only served by a member with databases');
  admitForAllMachines(visitor, verb);
  return databases;
}

function download(routeId: string, body: EventStream): Reply {
  return { ...reply(200, 'application/octet-stream', body), routeId };
}
