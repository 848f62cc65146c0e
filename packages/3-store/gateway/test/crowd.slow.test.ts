import { expect, test } from 'vitest';
import { OneAddress, valuesOf } from './one-address.js';

test('a server that is full of visitors refuses the next, and still takes other servers and operators', () =>
  OneAddress.run(
    async (world) => {
      const { group, server: other } = world.farFrom('k');
      const full = world.leader(group)!;
      const visit = (subject: string) => world.visit([full], { token: world.sign(subject), connectTimeoutMs: 300 });
      const arrivals = await Promise.allSettled(['a', 'b', 'c', 'd'].map(visit));
      const admitted = arrivals.flatMap((arrival) => (arrival.status === 'fulfilled' ? [arrival.value] : []));
      expect(admitted).toHaveLength(2);
      await expect(visit('e')).rejects.toThrow('(clientConnectionsMax): the limit of 2 is reached');
      expect(world.warnings[0]).toMatchObject({ event: 'access.refused', code: 'Overloaded' });

      await (await world.visit([other], { token: world.sign('f') })).db.put('k', 'relayed');
      const operator = await world.visit([full]);
      await Promise.all([operator.db.close(), admitted[0]!.db.close()]);
      expect((await (await visit('e')).db.get('k'))?.text()).toBe('relayed');
    },
    { clientConnectionsMax: 2 },
  ));

test('resting visitors ask for nothing, wait for a busy server, and spread their dials after a lost connection', () =>
  OneAddress.run(async (world) => {
    const server = world.all[0]!;
    const crowd = await Promise.all(
      Array.from({ length: 12 }, (_, at) => world.visit([server], { token: world.sign(`visitor ${at}`) })),
    );
    const seen = await Promise.all(crowd.map(({ db }) => valuesOf(db.watch('k'))));
    const redials = () => crowd.reduce((sum, { dialled }) => sum + dialled.length - 1, 0);
    const sent = () =>
      crowd.reduce((sum, { host }) => sum + world.network.transportsOf(host)[0]!.metrics.requestsSent, 0);
    const sentAtFirst = sent();
    await world.pass(12_000);
    expect(sent()).toBe(sentAtFirst);

    for (const { host } of crowd) world.network.clog(server.name, host);
    await world.pass(4_000);
    for (const { host } of crowd) world.network.release(server.name, host);
    await world.pass(100);
    expect(redials()).toBe(0);

    for (const { host } of crowd) world.network.breakConnections(server.name, host);
    await world.pass(200);
    expect(redials()).toBeLessThan(crowd.length * 0.75);
    // A call does not wait for the planned dial.
    await Promise.all(crowd.slice(0, 6).map(({ db }) => db.get('k', { timeoutMs: 200 })));
    await crowd[0]!.db.put('k', 'v');
    await world.pass(1_000);
    expect(redials()).toBe(crowd.length);
    expect(seen).toEqual(crowd.map(() => ['v']));
  }));

test('a visitor that only watches leaves a frozen server within ten seconds', () =>
  OneAddress.run(async (world) => {
    const { server } = world.farFrom('k');
    const other = world.all.find((node) => node !== server)!;
    const seen = await valuesOf((await world.visit([server, other], { token: world.sign('ada') })).db.watch('k'));
    server.powerCut('process', { peers: 'silence' });
    await Promise.all([world.pass(10_000), world.visit([other]).then(({ db }) => db.put('k', 'v'))]);
    expect(seen).toEqual(['v']);
  }));
