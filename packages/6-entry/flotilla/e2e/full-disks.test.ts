import { execFileSync } from 'node:child_process';
import { statfsSync } from 'node:fs';
import { smallDisk, temporaryFolder, until } from '@flotilla/fleet';
import { expect, onTestFinished, test } from 'vitest';
import { PATIENT, tenantMembers } from './tenant-members.js';

const MIB = 1_048_576;
const KEYS = ['a', 'b', 'c', 'd', 'e'];
/** The group has five tenants of this size, and each old member has this much free space. */
const TENANT_MIB = 48;
const ROW_BYTES = 100_000;

test('a full cluster gets larger disks, one member at a time and under load', { timeout: 600_000 }, async (context) => {
  const mounts = new AsyncDisposableStack();
  // This runs after the members have ended.
  onTestFinished(() => mounts.disposeAsync());
  const { path } = mounts.use(await temporaryFolder());
  const at = (name: string): string => `${path}/${name}`;
  const { start, stop, connect, flotilla, addresses } = await tenantMembers(4, 3, {
    numGroups: 1,
    rebalanceIntervalMs: 300,
  });
  for (const place of [0, 1, 2])
    if (mounts.use(await smallDisk(at(`${place}`), '900m')) === undefined)
      return context.skip('this user may not mount a file system');
  await Promise.all([0, 1, 2].map((place) => start(place, { folder: at(`${place}`) }, place === 1 ? 'deno' : 'node')));
  const { client, tenants } = await connect();
  const idOf = async (place: number): Promise<number> =>
    (await client.admin.members.list()).find((member) => member.addresses[0] === addresses[place])!.id;
  const problems = async (): Promise<{ severity: string; nodes: number[]; groups: number[]; message: string }[]> =>
    JSON.parse((await flotilla('status --json')).stdout).health.problems;
  const isWhole = async (): Promise<boolean> => (await problems()).every(({ severity }) => severity === 'warning');
  for (const key of KEYS) await tenants.of(key, PATIENT).grow(ROW_BYTES);
  for (let round = 0; round < 2 * TENANT_MIB; round++)
    await Promise.all(KEYS.map((key) => tenants.of(key, PATIENT).grow(MIB / 2)));
  await until('all have the tenants', isWhole, PATIENT);
  await client.admin.erase();
  for (const place of [0, 1, 2]) {
    const { bavail, bsize } = statfsSync(at(`${place}`));
    execFileSync('fallocate', ['-l', `${bavail * bsize - TENANT_MIB * MIB}`, at(`${place}/other`)]);
  }
  const warned = async (): Promise<number> => (await problems()).filter(({ groups }) => groups.includes(1)).length;
  await until('the status warns of each member', async () => (await warned()) === 3, PATIENT);

  const counts = new Map(KEYS.map((key) => [key, 0]));
  const load = { isOn: true };
  const callers = Promise.all(
    KEYS.map(async (key) => {
      while (load.isOn) {
        counts.set(key, counts.get(key)! + 1);
        expect(await tenants.of(key, PATIENT).rewrite(ROW_BYTES)).toBe(counts.get(key));
      }
    }),
  );
  const underLoad = (what: string, holds: () => boolean | Promise<boolean>) =>
    Promise.race([callers, until(what, holds, { ...PATIENT, everyMs: 500 })]);
  const written = (): number => ROW_BYTES * [...counts.values()].reduce((sum, count) => sum + count);

  const [first, second, third] = [await idOf(0), await idOf(1), await idOf(2)];
  await stop(2);
  const before = written();
  await underLoad('it has missed more than the log keeps', () => written() > before + 32 * MIB);
  const returned = start(2, { folder: at('2') });
  const lacksSpace = async (): Promise<boolean> =>
    (await problems()).some(
      ({ nodes, message }) => nodes.includes(third) && message.includes(`node ${third} has no space`),
    );
  await underLoad('the status names the member that lacks space', lacksSpace);
  execFileSync('mount', ['-o', 'remount,size=2000m', at('2')]);
  await returned;
  await underLoad('it has caught up', isWhole);

  // One member starts again at its address with an empty, larger disk. A new one takes the place of the other.
  await stop(0);
  await Promise.race([callers, start(0, { folder: at('larger'), existingCluster: true })]);
  const hasLeft = async (): Promise<boolean> =>
    (await client.admin.members.list()).every(({ id, voterOf }) => id !== first || voterOf.length === 0);
  await underLoad('the empty member has taken its place', async () => (await hasLeft()) && (await isWhole()));
  await start(3, { existingCluster: true }, 'deno');
  const replacement = await idOf(3);
  await Promise.race([callers, client.admin.members.replace(second, replacement, PATIENT)]);
  load.isOn = false;
  await callers;
  for (const key of KEYS) expect(await tenants.of(key, PATIENT).check()).toMatchObject({ integrity: 'ok' });
});
