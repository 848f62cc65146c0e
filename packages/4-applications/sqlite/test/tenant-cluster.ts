import { globSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts, temporaryFolder, until } from '@flotilla/fleet';
import type { TenantsReport } from '@flotilla/kv/internal/endpoint';
import { onTestFinished } from 'vitest';
import { replicateSqlite, type TenantsOptions } from '../src/index.js';
import { NOTES } from './notes-database.js';

type Options = Partial<TenantsOptions<typeof NOTES.commands, typeof NOTES.queries>>;
type Member = Awaited<ReturnType<typeof startMember>>;

const startMember = (options: Options & { folder: string; listen: string }) =>
  replicateSqlite({ ...NOTES, numGroups: 2, ...options });

/** Members with tenants in this process, which end with the test. */
export async function tenantCluster(size: number, common: Options = {}, folders: string[] = []) {
  const folder = await temporaryFolder();
  const seeds = (await freePorts(size)).map((port) => `ws://127.0.0.1:${port}`);
  const members: Member[] = [];
  onTestFinished(async () => {
    await Promise.all(members.map((member) => member.stop()));
    await folder[Symbol.asyncDispose]();
  });
  const at = (name: string): string => join(folder.path, name);
  const start = async (place: number, options: Options = {}): Promise<Member> => {
    await members[place]?.stop();
    const own = { seeds, founders: size, listen: seeds[place]!, folder: folders[place] ?? at(`${place}`) };
    return (members[place] = await startMember({ ...common, ...options, ...own }));
  };
  await Promise.all(seeds.map((_, place) => start(place)));
  const client = await members[0]!.client();
  await until('all groups have all members', () =>
    [...members[0]!.node.routing().groups.values()].every(
      ({ voters }) => voters.length >= Math.min(size, common.replicationFactor ?? 3),
    ),
  );
  return {
    members,
    seeds,
    at,
    start,
    client,
    /** The copies of a tenant whose key needs no escaping, by member. */
    filesOf: (key: string): string[] => globSync(at(`*/machines/group-*/tenants/*/${key}.sqlite`)).sort(),
    async reports(): Promise<TenantsReport[]> {
      const answers = await (await members[0]!.client()).admin.statuses();
      return answers.flatMap((answer) =>
        answer.reachable ? [(answer.report['machines'] as { tenants: TenantsReport }).tenants] : [],
      );
    },
  };
}
