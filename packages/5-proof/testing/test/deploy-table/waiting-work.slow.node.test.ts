// Work that new code has ordered waits for new code, also while no member runs that.
import { expect, test } from 'vitest';
import { LedgerCluster } from './ledger-cluster.js';
import { type Code, KINDS, machineOf, store } from './ledger.js';
import { CURRENCY, EUROS } from './outcomes.js';

const [PLAIN, YEN] = [{ amount: 5 }, { amount: 5, currency: 'JPY' }];
const IDS = ['timer', 'message', 'effect'];

/** Its effect fails while the service is down, and so waits. `done` stores what it has returned. */
function releases() {
  const service = { isDown: true };
  const answer = (currency: string) =>
    service.isDown
      ? Promise.reject(Object.assign(new Error('down'), { retryAfterMs: 3_000 }))
      : Promise.resolve(currency);
  const charged = (own: Parameters<typeof store>[0], currency: string, id: string, _payment: object) =>
    store(own, id, currency);
  const earlier: Code = { functions: { pay: EUROS, charged }, effects: { charge: (_id, _payment) => answer('EUR') } };
  const later: Code = {
    functions: { pay: CURRENCY, charged },
    effects: { charge: (_id, payment) => answer(payment.currency ?? 'EUR') },
  };
  return { service, earlier, later };
}

/** Only the canary's group runs the held release, so the message to the other instance waits. */
async function orderInCanary(ledgers: LedgerCluster, later: Parameters<LedgerCluster['deploy']>[0]) {
  const { groups } = await ledgers.cluster.client.releases.hold({ groups: 1 });
  const key = ledgers.keys.get(groups[0]!)!;
  const other = [...ledgers.keys.values()].find((each) => each !== key)!;
  await ledgers.client.of(key)['pay']!('first', PLAIN);
  await ledgers.pause();
  await ledgers.deploy(later, undefined, 'yen');
  await ledgers.order(key, { by: 'timer', name: 'pay', args: ['timer', YEN] });
  await ledgers.order(key, { by: 'timer', name: 'pay', args: ['known', PLAIN] });
  await ledgers.order(key, { by: 'message', to: other, name: 'pay', args: ['message', YEN] });
  await ledgers.order(key, { by: 'effect', to: 'charged', name: 'charge', args: ['effect', YEN] });
  return { key, stored: () => Promise.all(IDS.map((id) => ledgers.stored(id === 'message' ? other : key, id))) };
}

for (const kind of KINDS) {
  test.for(['is stopped', 'is withdrawn', 'goes back', 'goes back, and then gets an unrelated release'])(
    `the work of a ${kind} waits for its new property if its member %s`,
    (event) => {
      const { service, ...code } = releases();
      const [earlier, later] = [machineOf(kind, code.earlier), machineOf(kind, code.later)];
      return LedgerCluster.run(3, earlier, async (ledgers) => {
        const { cluster, renewed } = ledgers;
        const { key, stored } = await orderInCanary(ledgers, later);
        if (event === 'is stopped') await cluster.stopNode(renewed);
        else if (event === 'is withdrawn') await cluster.client.releases.withdraw('yen');
        else await ledgers.deploy(earlier);
        await cluster.client.releases.promote();
        if (event.endsWith('unrelated release')) await ledgers.deploy(earlier, cluster.names, 'unrelated');
        service.isDown = false;
        await ledgers.runTimers();
        expect(await stored()).toEqual([undefined, undefined, undefined]);
        expect(await ledgers.stored(key, 'known')).toBe('EUR');
        await ledgers.deploy(later, cluster.names, 'corrected');
        await ledgers.pause();
        expect(await stored()).toEqual(['JPY', 'JPY', 'JPY']);
      });
    },
  );

  test(`an operator can force the work of a ${kind} to run on the earlier release`, () => {
    const { service, ...code } = releases();
    const earlier = machineOf(kind, code.earlier);
    return LedgerCluster.run(3, earlier, async (ledgers) => {
      const { stored } = await orderInCanary(ledgers, machineOf(kind, code.later));
      await ledgers.deploy(earlier);
      service.isDown = false;
      await ledgers.runTimers();
      const instances = ledgers.cluster.client.machine();
      for await (const { key, id } of instances.listWork()) await instances.retryWork(key, id, { force: true });
      await ledgers.pause();
      expect(await stored()).toEqual(['EUR', 'EUR', 'EUR']);
    });
  });
}

test('while the previous version of a machine runs, calls and messages that it does not know need the new one', () => {
  const first = machineOf('typed machine', { functions: { pay: EUROS } });
  const second = machineOf('typed machine', { functions: { pay: CURRENCY }, previous: first });
  return LedgerCluster.run(3, first, async (ledgers) => {
    const [key, other] = ledgers.nearAndFar;
    await ledgers.client.of(key)['pay']!('first', PLAIN);
    await ledgers.pause();
    const member = await ledgers.deploy(second);
    const pay = (id: string, payment: object) => ledgers.outcomeOf(member.of(key)['pay']!(id, payment), key, id);
    expect([await pay('known', PLAIN), await pay('new', YEN)]).toEqual(['EUR', 'refused, naming plainData']);
    await ledgers.order(key, { by: 'message', to: other, name: 'pay', args: ['message', YEN] });
    await ledgers.pause();
    expect(await ledgers.stored(other, 'message')).toBeUndefined();
    await ledgers.deploy(
      second,
      ledgers.cluster.names.filter((name) => name !== ledgers.renewed),
    );
    await ledgers.pause();
    expect([await pay('new', YEN), await ledgers.stored(other, 'message')]).toEqual(['JPY', 'JPY']);
  });
});
