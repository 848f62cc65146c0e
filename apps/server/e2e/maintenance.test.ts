import { Fleet, temporaryFolder, until } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { run } from './harness/program.js';
import { step } from './harness/step.js';

test('an operator asks whether servers may stop, keeps one from being replaced, and pauses moves', async () => {
  await using folder = await temporaryFolder();
  await using servers = await Fleet.start(folder.path, { groups: 2 });
  const flotilla = (...args: string[]) => run([...args, '--endpoints', servers.endpoints.join(',')]);
  const codeOf = async (...args: string[]) => (await flotilla(...args)).code;
  const warnings = async (): Promise<string[]> => {
    const { health } = JSON.parse((await flotilla('status', '--json')).stdout) as {
      health: { problems: { kind: string }[] };
    };
    return health.problems.map(({ kind }) => kind);
  };
  const last = servers.at(3);
  const id = String((await last.status()).id);
  const other = String((await servers.at(1).status()).id);

  await step('one server of three may stop, by its id or its label, and two may not', async () => {
    await last.stop();
    last.start({ label: 'zone=c' });
    await until('it has caught up', async () => (await codeOf('health', '--strict')) === 0);
    for (const server of [id, 'zone=c']) {
      // The balancer moves leaders to the restarted server. During such a move, `may-stop` exits with 6.
      await until(`${server} may stop`, async () => {
        const code = await codeOf('may-stop', server);
        expect(code).toBeOneOf([0, 6]);
        return code === 0;
      });
    }
    const { code, stdout } = await flotilla('may-stop', 'zone=c', other, '--json');
    expect([code, JSON.parse(stdout)]).toMatchObject([6, { mayStop: false, endangered: { length: 3 } }]);
  });

  await step('a mistake is never taken for a yes', async () => {
    const codes = [await codeOf('may-stop'), await codeOf('may-stop', 'zone=x'), await codeOf('may-stop', '99')];
    expect(codes).toEqual([2, 3, 3]);
    expect(await codeOf('members', 'cordon', id, '--duration-ms', '8d')).toBe(2);
    expect(await codeOf('rebalance', 'pause', '--dry-run')).toBe(2);
  });

  await step('while one is down, no other may stop', async () => {
    expect(await codeOf('members', 'cordon', id, '--duration-ms', '1h')).toBe(0);
    await last.stop();
    await until('the others miss it', async () => (await codeOf('may-stop', other)) === 6);
    expect((await flotilla('status')).stdout).not.toContain('other servers get its replicas');
  });

  await step('the status warns while moves are paused', async () => {
    await until('moves are paused', async () => (await codeOf('rebalance', 'pause')) === 0);
    expect(await warnings()).toEqual(expect.arrayContaining(['moves_paused', 'node_cordoned']));
    expect(await codeOf('rebalance', 'resume')).toBe(0);
    expect(await warnings()).not.toContain('moves_paused');
  });
});
