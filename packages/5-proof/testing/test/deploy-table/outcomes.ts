// What becomes of a call in a group without a replica of the new release. In every other group, new code runs it.
import { expect } from 'vitest';
import { LedgerCluster } from './ledger-cluster.js';
import { type Code, type Kind, machineOf, type Pay, store } from './ledger.js';

interface Outcome {
  readonly deploy: string;
  readonly earlier: Code;
  readonly later: Code;
  /** The arguments after the id: of the calls before the deploy, and of those during it. */
  readonly before: readonly unknown[];
  readonly during: readonly unknown[];
  readonly name?: string;
  /** What old code stores, or how it refuses. */
  readonly onOldCode: string;
  readonly onNewCode: string;
  readonly isOnlyForDatabases?: true;
}

export const EUROS: Pay = (own, id, _payment) => store(own, id, 'EUR');
export const CURRENCY: Pay = (own, id, payment) => store(own, id, payment.currency ?? 'EUR');
const COUNTED: Pay = (own, id, answers) => store(own, id, Object.keys(answers).length);
const COUNTED_MAP: Pay = (own, id, answers) => store(own, id, answers.size);
const OTHER: Pay = (own, id) => store(own, id, 'other');
const [PLAIN, YEN] = [{ amount: 5 }, { amount: 5, currency: 'JPY' }];
const NEW_COLUMN = ['ALTER TABLE payments ADD currency'];
const FORM = { before: [{ diet: 'yes' }], during: [{ allergy: 'no', diet: 'no' }], onNewCode: '2' };
const of = (pay: Pay, more: Partial<Code> = {}): Code => ({ ...more, functions: { pay, ...more.functions } });

export const OUTCOMES: readonly Outcome[] = [
  {
    deploy: 'an edited function',
    earlier: of(EUROS),
    later: of((own, id, _payment) => store(own, id, 'euros')),
    before: [PLAIN],
    during: [PLAIN],
    onOldCode: 'EUR',
    onNewCode: 'euros',
  },
  {
    deploy: 'an added column beside an unchanged function',
    earlier: of(EUROS),
    later: of(EUROS, { migrations: NEW_COLUMN }),
    before: [PLAIN],
    during: [PLAIN],
    onOldCode: 'EUR',
    onNewCode: 'EUR',
    isOnlyForDatabases: true,
  },
  {
    deploy: 'a new function',
    earlier: of(EUROS),
    later: of(EUROS, { functions: { tip: OTHER } }),
    before: [PLAIN],
    during: [],
    name: 'tip',
    onOldCode: 'refused',
    onNewCode: 'other',
  },
  {
    deploy: 'a new argument',
    earlier: of(EUROS),
    later: of((own, id, _payment, currency) => store(own, id, currency)),
    before: [PLAIN],
    during: [PLAIN, 'JPY'],
    onOldCode: 'refused',
    onNewCode: 'JPY',
  },
  {
    deploy: 'a new argument behind a wrapper',
    earlier: of((own, ...args) => store(own, args[0], 'EUR')),
    later: of((own, ...args) => store(own, args[0], args[2])),
    before: [PLAIN],
    during: [PLAIN, 'JPY'],
    onOldCode: 'refused',
    onNewCode: 'JPY',
  },
  {
    deploy: 'a new property',
    earlier: of(EUROS),
    later: of(CURRENCY),
    before: [PLAIN],
    during: [YEN],
    onOldCode: 'refused, naming plainData',
    onNewCode: 'JPY',
  },
  {
    deploy: 'a migration beside a changed function',
    earlier: of(EUROS),
    later: of(CURRENCY, { migrations: ['CREATE INDEX by_id ON payments (id)'] }),
    before: [YEN],
    during: [YEN],
    onOldCode: 'refused',
    onNewCode: 'JPY',
    isOnlyForDatabases: true,
  },
  {
    deploy: 'a column that is named like a property',
    earlier: of(EUROS),
    later: of(EUROS, { migrations: NEW_COLUMN }),
    before: [YEN],
    during: [YEN],
    onOldCode: 'refused',
    onNewCode: 'EUR',
    isOnlyForDatabases: true,
  },
  {
    deploy: 'an old property that is now read',
    earlier: of(EUROS, { migrations: NEW_COLUMN }),
    later: of(CURRENCY, { migrations: NEW_COLUMN }),
    before: [YEN],
    during: [YEN],
    onOldCode: 'EUR',
    onNewCode: 'JPY',
  },
  {
    deploy: 'new keys in plain data',
    earlier: of(COUNTED, { plainData: { pay: [1] } }),
    later: of(COUNTED, { functions: { tip: OTHER } }),
    ...FORM,
    onOldCode: '2',
  },
  {
    deploy: 'new keys in a Map',
    earlier: of(COUNTED_MAP),
    later: of(COUNTED_MAP, { functions: { tip: OTHER } }),
    before: [new Map([['diet', 1]])],
    during: [new Map([['allergy', 1]])],
    onOldCode: '1',
    onNewCode: '1',
  },
  {
    deploy: 'new keys that are not declared',
    earlier: of(COUNTED),
    later: of(COUNTED, { functions: { tip: OTHER } }),
    ...FORM,
    onOldCode: 'refused, naming plainData',
  },
  {
    deploy: 'a removed parameter that was unused',
    earlier: of(EUROS),
    later: of((own, id) => store(own, id, 'EUR')),
    before: [PLAIN],
    during: [],
    onOldCode: 'EUR',
    onNewCode: 'EUR',
  },
];

/** Makes the row's call from the new member, from a client, and as a message. Earlier timers make it too. */
export function checkOutcome(row: Outcome, kind: Kind, members: number): Promise<void> {
  const { before, during, name = 'pay', onNewCode } = row;
  const later = machineOf(kind, row.later);
  // JSON has no Map.
  const hasWork = !during.some((value) => value instanceof Map);
  const hasTimer = hasWork && JSON.stringify(before) === JSON.stringify(during);
  return LedgerCluster.run(members, machineOf(kind, row.earlier), async (ledgers) => {
    const [near, far] = ledgers.nearAndFar;
    await ledgers.client.of(near)['pay']!('first', ...before);
    await ledgers.order(far, { by: 'timer', name: 'pay', args: ['timer', ...(hasTimer ? before : [PLAIN])] });
    await ledgers.pause();
    const member = await ledgers.deploy(later);
    const expected = members === 3 ? onNewCode : row.onOldCode;
    for (const [id, caller] of Object.entries({ member, client: ledgers.client })) {
      const outcomeAt = (key: string) => ledgers.outcomeOf(caller.of(key)[name]!(id, ...during), key, id);
      expect([await outcomeAt(near), await outcomeAt(far)], `calls of a ${id}`).toEqual([onNewCode, expected]);
    }
    const work = [...(hasWork ? ['message'] : []), ...(hasTimer ? ['timer'] : [])];
    const storedByWork = () => Promise.all(work.map((id) => ledgers.stored(far, id)));
    if (hasWork) await ledgers.order(near, { by: 'message', to: far, name, args: ['message', ...during] });
    await (hasTimer ? ledgers.runTimers() : ledgers.pause());
    const waits = expected.startsWith('refused');
    expect(await storedByWork(), 'work during the deploy').toEqual(work.map(() => (waits ? undefined : expected)));
    if (!waits) return;
    await ledgers.deploy(later, ledgers.cluster.names);
    await ledgers.pause();
    expect(await storedByWork(), 'work after the deploy').toEqual(work.map(() => onNewCode));
  });
}
