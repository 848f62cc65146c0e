import { resolve } from 'node:path';
import type { FlotillaClient, InstanceOptions, Tenants, TenantTypes } from '@flotilla/client';
import { callerPartsOf } from '@flotilla/client/internal/machine';
import {
  check,
  checkOptionNames,
  checkOptions,
  DURATION,
  FLAG,
  FUNCTION,
  invariant,
  oneOf,
  PATH,
  type Rules,
  SIGNAL,
  WHOLE,
} from '@flotilla/errors/internal';
import type { PendingMigration, TenantCopies } from '@flotilla/machine';
import {
  checkTenantKey,
  migrationLines,
  ownTenants,
  setsTimers,
  tenantName,
  vacuumTenant,
} from '@flotilla/tenants/internal';
import { chosenKey, keyInArguments, keyInOptions } from '@flotilla/protocol/internal';
import { waitingForStart, whenServing } from '../embedded/wait-for-start.js';
import { parsePath } from '../files/parse-path.js';
import { choosePoint, fileAt, LOCATION, POINT_OPTION_NAMES } from '../restore/chosen-point.js';
import type { StartedNode } from '../server/start-node.js';
import { copyFileToTenant, copyTenantToFile } from './tenant-copies.js';

/** How long a call that needs this member's migrations waits for their check by default (ms). */
const READY_MS = 60_000;
const WAIT_RULES = { signal: SIGNAL, timeoutMs: DURATION };
const COPY_FROM_RULES = { baseline: WHOLE, point: FLAG, onProgress: FUNCTION, onMigrations: FUNCTION };

/** What `member.machine(name)` gives for a database. */
export function tenantsOnMember(
  name: string,
  started: StartedNode,
  client: (wait: InstanceOptions) => FlotillaClient | Promise<FlotillaClient>,
): Tenants<TenantTypes> & TenantCopies {
  const [{ deploys, files, backups }, gate] = [started.open, started.lifecycle.calls];
  const database = files.databases.get(name);
  invariant(deploys !== undefined && database !== undefined, 'a member with a database keeps files from its start');
  const caller = deploys.callerOf(name);
  const serving = waitingForStart('ready', (signal) => whenServing(started, signal), started.readiness);
  /** Only then do the leaders know this member's migrations. */
  const untilAccepted = ({ signal, timeoutMs = READY_MS }: InstanceOptions = {}): Promise<void> =>
    caller.isKnown() ? deploys.accepted : serving({ timeoutMs, ...(signal && { signal }) });
  const tenants = ownTenants({ name, code: database.runner.code, client, ...caller, gate });
  return {
    ...tenants,
    async migrateAll(given) {
      await untilAccepted(given);
      return await tenants.migrateAll(given);
    },
    copyTo: (path, given = {}) =>
      gate.run(async () => {
        check('path', path, PATH);
        checkCopy(given, { consistency: oneOf('linearizable', 'stale', 'local') });
        const [key, { key: _key, ...wait }] = [keyInOptions(given), given];
        const target = resolve(parsePath(path, 'path'));
        await copyTenantToFile(callerPartsOf(await client(wait)), checkTenantKey(key, name), target, wait);
      }),
    vacuum: (...given) =>
      gate.run(async () => {
        const [key, wait = {}] = [keyInArguments(given), given[1]];
        checkOptionNames(wait, Object.keys(WAIT_RULES));
        checkOptions(wait, WAIT_RULES);
        return await vacuumTenant(await client(wait), checkTenantKey(key, name), wait);
      }),
    copyFrom: (path, given = {}) =>
      gate.run(async () => {
        check('path', path, LOCATION);
        checkCopy(given, COPY_FROM_RULES, ['sourceKey', ...POINT_OPTION_NAMES]);
        const { key: _key, baseline = 0, point = true, sourceKey, onProgress, onMigrations, ...rest } = given;
        const { at, cluster, credentials, encryptionKey, ...wait } = rest;
        const qualified = checkTenantKey(keyInOptions(given), name);
        if ('sourceKey' in given) chosenKey(sourceKey, 'sourceKey');
        const choice = { at, cluster, credentials, encryptionKey };
        await untilAccepted(wait);
        const connected = await client(wait);
        const context = { signal: wait.signal, client: connected, ownPlace: backups?.place };
        const from = (await fileAt(path, choice)) ?? (await choosePoint(path, choice, context));
        const source = {
          from,
          onProgress,
          baseline,
          sourceKey,
          pointTaker: point ? connected : undefined,
          scratch: () => files.scratch,
          setsTimers: setsTimers(database.runner.code.release),
          historyInFile: database.runner.code.historyInFile,
          async mayReplace(pending: readonly PendingMigration[]): Promise<boolean> {
            if (pending.length > 0) await (onMigrations ?? warnerFor(qualified))(pending);
            return true;
          },
        };
        const { warning, report } = (await copyFileToTenant(callerPartsOf(connected), qualified, source, wait)) ?? {};
        if (warning !== undefined) process.emitWarning(warning, { code: 'FLOTILLA_TIMERS' });
        return report === undefined || typeof from === 'string' ? report : { ...report, point: from.facts };
      }),
  };
}

function warnerFor(key: string): (pending: readonly PendingMigration[]) => void {
  return (pending) =>
    process.emitWarning(`for ${tenantName(key)}, ${migrationLines(pending).join('\n')}`, {
      code: 'FLOTILLA_MIGRATIONS',
    });
}

/** @param others The options that are checked where they are read */
function checkCopy(options: object, rules: Rules, others: readonly string[] = []): void {
  checkOptionNames(options, ['key', ...Object.keys(WAIT_RULES), ...Object.keys(rules), ...others]);
  checkOptions(options, { ...WAIT_RULES, ...rules });
}
