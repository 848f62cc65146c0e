import type { FlotillaClient } from '@flotilla/client';
import { idAndName, nodeNames } from '@flotilla/node/internal/health';
import { checkTenantKey, tenantName, vshardOfTenant } from '@flotilla/tenants/internal';
import type { Command } from 'commander';
import { migrateWithProgress } from '../moves/move-progress.js';
import { measureWork, quietestMember } from '../moves/quietest-member.js';
import { printResult } from '../output/print.js';
import { memberOf } from './members.js';
import {
  existingTenant,
  groupOfTenant,
  KEY_HELP,
  subcommand,
  type TenantOptions,
  withTenants,
} from './tenant-options.js';

interface IsolateOptions extends TenantOptions {
  readonly to?: string;
}

/** `flotilla tenant isolate KEY`: a migration of the tenant's vShard. */
export function isolateCommand(): Command {
  return subcommand('isolate', "give a tenant's vShard a group of its own, led by the member with the least load")
    .argument('[key]', KEY_HELP)
    .option('--to <node>', 'id or name of the member that is to lead it instead')
    .action((given: string | undefined, options: IsolateOptions, command: Command) =>
      withTenants(options, async (client, database) => {
        const key = checkTenantKey(given, database);
        await existingTenant(client, key);
        const node =
          options.to === undefined
            ? quietestMember(await measureWork(client), groupOfTenant(client, key))
            : (await memberOf(client, options.to)).id;
        const report = await migrateWithProgress(client, vshardOfTenant(key), node, command);
        const { vshard, group, remark } = report;
        const answers = await client.admin.statuses();
        const answer = answers.find((each) => each.reachable && each.report.id === node);
        const otherTenants = answer === undefined ? null : await otherTenantsAt(client, answer.endpoint, group);
        const member = `member ${idAndName(node, nodeNames(answers))}`;
        printResult(options, { database, key: given ?? null, ...report, node, otherTenants }, [
          `${tenantName(key)} is in group ${group}, ${remark === undefined ? `led by ${member}` : `on ${member}, but ${remark}`}`,
          `that group has only vShard ${vshard}${sharersText(otherTenants)}`,
        ]);
      }),
    );
}

/** Null if the node does not tell: the tenant is isolated all the same. */
async function otherTenantsAt({ admin }: FlotillaClient, endpoint: string, group: number): Promise<number | null> {
  const stores = await admin.stores(endpoint).catch(() => []);
  const tenants = stores.find((store) => store.group === group)?.tenants;
  return tenants === undefined ? null : Math.max(0, tenants - 1);
}

function sharersText(count: number | null): string {
  if (count === null) return '';
  return count > 1 ? `, which ${count} other tenants share` : `, which ${count === 0 ? 'no' : 1} other tenant shares`;
}
