import { CHROMIUM_FLAGS, findChromium, freePort, until } from '@flotilla/fleet';
import { chromium } from 'playwright';
import { expect, test } from 'vitest';
import { PATIENT, tenantMembers } from './tenant-members.js';

const KEYS = Array.from({ length: 24 }, (_, at) => `tenant-${String(at).padStart(2, '0')}`);
const BAD_NAME = '<b>v2</b>';
const BAD = { release: BAD_NAME, furtherMigrations: ['DELETE FROM calls'] };

/** Three members with the release v1, then a hold, and then a bad release on the third member. */
async function canary() {
  const members = await tenantMembers(3, 3, { release: 'v1', module: undefined });
  const [stableHttp, badHttp] = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
  await Promise.all([members.start(0, { http: stableHttp, httpApi: 'local' }), members.start(1), members.start(2)]);
  await members.healthy();
  const { tenants } = await members.connect();
  await Promise.all(KEYS.map((key) => tenants.of(key, PATIENT).add('first')));
  const json = async (words: string) => JSON.parse(await members.output(`${words} --json`));
  const [group] = (await json('release hold --groups 1')).groups;
  const keysOf = async (options: string): Promise<string[]> =>
    [...(await members.output(`tenant list ${options}`)).matchAll(/^(\S+)\t/gm)].map(([, key]) => key!);
  const canaryKeys = await keysOf(`--group ${group}`);
  /** Resolves once the status shows the bad release with this standing. */
  const deployBad = async (standing: string) => {
    await members.running[2]!.end('SIGKILL');
    members.launch(2, { ...BAD, http: badHttp });
    const hasStanding = (release: { state: string; standing?: string }): boolean =>
      release.state === 'accepted' && release.standing === standing;
    const isShown = async (): Promise<boolean> => (await json('status')).tenants.releases.some(hasStanding);
    await until(`the release is ${standing}`, isShown, PATIENT);
  };
  const emptied = async (): Promise<string[]> => {
    const counts = await Promise.all(KEYS.map((key) => tenants.of(key, PATIENT).count()));
    return KEYS.filter((_, at) => counts[at] === 0);
  };
  await deployBad('held');
  await until('the canary is migrated', async () => (await emptied()).length >= canaryKeys.length, PATIENT);
  return { ...members, stableHttp, badHttp, tenants, json, group, keysOf, canaryKeys, deployBad, emptied };
}

test('a destructive release reaches only the tenants of the canary, and stays withdrawn after a restart', async () => {
  const { output, flotilla, json, badHttp, tenants, group, keysOf, canaryKeys, deployBad, emptied } = await canary();
  const readiness = async (): Promise<number> => (await fetch(`${badHttp}/readyz`)).status;
  const problemKinds = async (): Promise<string[]> =>
    (await json('status')).health.problems.map(({ kind }: { kind: string }) => kind);
  expect([canaryKeys.length > 1, canaryKeys.length < KEYS.length]).toEqual([true, true]);
  expect(await keysOf(`--group ${group} --limit 2`)).toEqual(canaryKeys.slice(0, 2));
  expect(await keysOf('--group 1 2 3 4')).toEqual(KEYS);
  expect((await flotilla('tenant list --group 5')).code).toBe(2);
  expect([await readiness(), await emptied()]).toEqual([503, canaryKeys]);

  await tenants.of(canaryKeys[0]!, PATIENT).add('twice');
  await expect(tenants.of(canaryKeys[0]!, PATIENT).add('twice')).rejects.toThrow('UNIQUE');
  const { releases, rollout } = (await json('status')).tenants;
  expect(rollout).toEqual({ canaryGroups: [group], withdrawn: [], blockedGroups: [] });
  expect(releases).toContainEqual(expect.objectContaining({ name: BAD_NAME, standing: 'held', failures: 1 }));
  expect(await output('status')).toMatch(/^ +held <b>v2.* 1 failed/m);

  expect((await flotilla('release withdraw v3')).code).toBe(2);
  expect(await json(`release withdraw ${BAD_NAME}`)).toMatchObject({ withdrawn: [BAD_NAME], blockedGroups: [] });
  await deployBad('withdrawn');
  expect(await problemKinds()).toContain('release_withdrawn');
  // Without the hold, only the withdrawal keeps the migration from the other tenants.
  expect(await json('release promote')).toMatchObject({ groups: [] });
  expect([await readiness(), await emptied()]).toEqual([503, canaryKeys.slice(1)]);
  await Promise.all(KEYS.map((key) => tenants.of(key, PATIENT).add('last')));

  expect(await json(`release reinstate ${BAD_NAME}`)).toMatchObject({ withdrawn: [] });
  await until('the member is ready', async () => (await readiness()) === 200, PATIENT);
});

test.skipIf(findChromium() === undefined)(
  'the console of a stable member shows the releases of all members, the canary and its failures',
  async () => {
    const { stableHttp, tenants, group, canaryKeys, output } = await canary();
    await tenants.of(canaryKeys[0]!, PATIENT).add('twice');
    await expect(tenants.of(canaryKeys[0]!, PATIENT).add('twice')).rejects.toThrow('UNIQUE');
    await using browser = await chromium.launch({ executablePath: findChromium() ?? '', args: [...CHROMIUM_FLAGS] });
    const page = await browser.newPage({ viewport: { width: 1_280, height: 800 } });
    await page.goto(`${stableHttp}/console#tenants`);
    const card = page.getByRole('region', { name: 'Releases' });
    const badRow = card.locator('tbody tr', { hasText: BAD_NAME });
    await card.getByText(`group ${group}`).waitFor();
    expect(await badRow.innerText()).toMatch(/held.*\s1 \([\d.]+ %\)/s);
    expect([await card.locator('tbody tr').count(), await card.locator('b').count()]).toEqual([2, 0]);
    await output(`release withdraw ${BAD_NAME}`);
    await badRow.getByText('withdrawn').waitFor();
  },
);
