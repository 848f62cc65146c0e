import { globSync } from 'node:fs';
import { sleep, until } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { PATIENT, tenantMembers } from './tenant-members.js';

const KEYS = Array.from({ length: 100 }, (_, at) => `t${at}`);
const GROUPS = 16;
const runtimeOf = (place: number) => (place % 3 === 1 ? 'deno' : 'node');

test(
  'under load and kill -9, 2 groups of tenants grow to 16, and three members to six',
  { timeout: 900_000 },
  async () => {
    const { start, connect, running, output, at, healthy } = await tenantMembers(6, 3, {
      numGroups: 2,
      rebalanceIntervalMs: 1_000,
    });
    await Promise.all([0, 1, 2].map((place) => start(place, {}, runtimeOf(place))));
    const { client, tenants } = await connect();
    // A name is unique in its tenant, so a command or a timer that ran twice would fail.
    const acknowledged = new Map(KEYS.map((key) => [key, [] as string[]]));
    const load = { isOn: true };
    const callers = Promise.all(
      [0, 1, 2, 3].map(async (caller) => {
        for (let count = 0; load.isOn; count++) {
          const [key, name] = [KEYS[(count * 7 + caller) % KEYS.length]!, `${caller} ${count}`];
          const tenant = tenants.of(key, PATIENT);
          await (count % 3 === 0 ? tenant.addAt(Date.now() + 2_000, name) : tenant.add(name));
          acknowledged.get(key)!.push(name);
          await sleep(20);
        }
      }),
    );
    const groups = async () => {
      const answers = await client.admin.statuses(PATIENT);
      const all = answers.flatMap((answer) => (answer.reachable ? answer.report.groups : []));
      return [...new Map(all.filter(({ group }) => group > 0).map(({ group, vshardCount }) => [group, vshardCount]))];
    };

    let members = 3;
    for (let round = 0, now = await groups(); now.length < GROUPS; round++, now = await groups()) {
      const [[widest] = [0]] = now.toSorted(([, one], [, other]) => other - one);
      // A split is refused while its group moves, and given up if the member that has asked for it dies.
      const splitting = client.admin.split(widest, PATIENT).catch(() => sleep(500));
      if (round % 3 === 1) {
        const victim = round % members;
        await sleep((round * 53) % 400);
        await running[victim]!.end('SIGKILL');
        await start(victim, {}, runtimeOf(victim));
      }
      await splitting;
      if (members < 6 && now.length >= 4 * (members - 2)) await start(members, {}, runtimeOf(members++));
    }
    await healthy();
    const hasSpread = (): boolean => [3, 4, 5].every((place) => globSync(at(`${place}/machines/group-*`)).length > 0);
    await until('the new members have groups', hasSpread, PATIENT);
    load.isOn = false;
    await callers;

    for (const [key, names] of acknowledged) {
      const rows = async (): Promise<string[]> => await tenants.of(key, PATIENT).names();
      await until(`the timers of ${key} have run`, async () => (await rows()).length >= names.length, PATIENT);
      expect((await rows()).toSorted()).toEqual(names.toSorted());
    }
    expect(await output('machine work default --timers')).toBe('');
    const files = (): number => globSync(at('*/machines/group-*/tenants/*/*.sqlite')).length;
    await until('each tenant has three files', () => files() === 3 * KEYS.length, PATIENT);
    expect(globSync(at('*/machines/*.kept-*'))).toEqual([]);
  },
);
