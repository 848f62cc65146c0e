// A bank whose accounts are tenants of two databases, instances of a machine, and keys. They pay each other by
// messages.
import type { FlotillaClient, Instances } from '@flotilla/client';
import { type AnyMachine, databaseMachine, defineMachine } from '@flotilla/machine/internal';
import { headKeyOf } from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import { delay } from '@flotilla/runtime';
import type { Database } from '@flotilla/sqlite-engine/internal/temporary';
import { violated } from '../invariants/invariant.js';
import { type Account, type Bank, TIMEOUT_MS } from '../subjects/backup-workload.js';

export const DATABASES = ['savings', 'loans'] as const;
const KINDS = ['savings', 'loans', 'wallet'] as const;
/** Each kind has the same ones, which must not be confused. */
const KEYS = ['key 0', 'key 1', 'ada'];
export const ACCOUNT_VSHARDS: readonly number[] = /* @__PURE__ */ KINDS.flatMap((kind) =>
  KEYS.map((key) => vshardOfKey(headKeyOf(key, kind))),
);
const RECEIPTS = '{till}/';
/** The bytes beside a transfer. The last takes several entries of the log, and several steps of a copy. */
const PADDING = [...Array.from({ length: 40 }, () => 0), 5_000, 5_000, 5_000, 1_300_000];

/** How a tenant pays: at once, by a timer, or after an effect. */
const WAYS = ['message', 'message', 'timer', 'effect'] as const;
/** The patience ends before that of the run, so that a violation names the account. */
const [POLL_MS, PATIENCE_MS] = [250, 110_000];

interface Payment {
  readonly number: number;
  readonly to: readonly [kind: string, key: string];
  readonly amount: number;
  /** For a timer, by the client's clock. A leader's clock may have jumped further ahead than the run lasts. */
  readonly dueAtMs: number;
}

/** `pending` counts the payments that wait for a timer or an effect. */
type LedgerAccount = Account & { readonly pending: number };

function pay(db: Database, { to, amount }: Payment, command = 'credit'): void {
  db.prepare('INSERT INTO amounts VALUES (?)').run(-amount);
  db.send(...to, command, amount);
}

function release(db: Database, payment: Payment): void {
  const { changes } = db.prepare('DELETE FROM pending WHERE number = ?').run(payment.number);
  // A second run shows in the sum.
  db.prepare('INSERT INTO amounts VALUES (?)').run(1 - changes);
  pay(db, payment);
}

const ledger = {
  migrations: [
    `CREATE TABLE transfers (number INTEGER); CREATE TABLE amounts (amount INTEGER); CREATE TABLE pending (number INTEGER);
     CREATE TABLE padding (id INTEGER PRIMARY KEY, text TEXT)`,
  ],
  commands: {
    transfer(db: Database, payment: Payment, way: (typeof WAYS)[number], padding: number) {
      const { number } = payment;
      db.prepare('INSERT INTO transfers VALUES (?)').run(number);
      db.prepare('REPLACE INTO padding VALUES (?, ?)').run(
        number % 2,
        String(number % 1_000)
          .padEnd(4)
          .repeat(padding / 4),
      );
      if (way === 'message') return pay(db, payment);
      db.prepare('INSERT INTO pending VALUES (?)').run(number);
      if (way === 'timer') db.schedule(payment.dueAtMs, 'release', payment);
      else db.effect('clear', [payment], { done: 'cleared' });
    },
    release,
    cleared: (db: Database, _result: Payment, payment: Payment) => release(db, payment),
    credit: (db: Database, amount: number) => void db.prepare('INSERT INTO amounts VALUES (?)').run(amount),
    /** Its leader refuses it, if the receiver lacks the command. */
    pay,
    payAndUndo(db: Database, payment: Payment) {
      db.exec('SAVEPOINT undone');
      pay(db, payment);
      db.exec('ROLLBACK TO undone');
    },
  },
  queries: {
    account(db: Database): LedgerAccount {
      const numberOf = (sql: string): number => db.prepare<{ n: number }>(sql).get()?.n ?? 0;
      return {
        balance: numberOf('SELECT sum(amount) AS n FROM amounts'),
        pending: numberOf('SELECT count(*) AS n FROM pending'),
        transfers: db
          .prepare<{ number: number }>('SELECT number FROM transfers')
          .all()
          .map(({ number }) => number),
      };
    },
  },
  effects: { clear: (payment: Payment) => Promise.resolve(payment) },
  // A deploy stops with the faults, and may be half done or taken back by then. A leader whose release has had no such
  // payment would set it aside until the deploy goes on. All releases have these functions, so any of them can run it.
  plainData: { release: [0], clear: [0], cleared: [0, 1] },
};

const wallet = /* @__PURE__ */ defineMachine({
  initial: () => ({ balance: 0, pending: 0, transfers: [] as number[] }),
  commands: {
    transfer(state, { number, to, amount }: Payment) {
      state.transfers.push(number);
      state.balance -= amount;
      this.send(...to, 'credit', amount);
    },
    credit: (state, amount: number) => void (state.balance += amount),
  },
  queries: { account: (state): LedgerAccount => state },
});

/** @param deploys Each has added a migration */
export function machinesAfter(deploys: number): Readonly<Record<(typeof KINDS)[number], AnyMachine>> {
  const added = Array.from({ length: deploys }, (_, at) => `ALTER TABLE amounts ADD COLUMN note${at} AS (amount)`);
  const database = (): AnyMachine => databaseMachine({ ...ledger, migrations: [...ledger.migrations, ...added] }, {});
  return { savings: database(), loans: database(), wallet };
}

export const MIXED_BANK: Omit<Bank, 'withRestored'> = {
  async transfer(client, number, prng, begunAtMs) {
    const wait = { timeoutMs: TIMEOUT_MS };
    if (prng.chance(0.1))
      return await client.lock('{till}', wait, async (lock) => {
        await client.put(RECEIPTS + number, '', { ...wait, lock });
      });
    if (prng.chance(0.1)) {
      await client.put(RECEIPTS + number, '', wait);
      return;
    }
    const [kind, key] = [prng.pick(KINDS), prng.pick(KEYS)];
    const accounts = client.machine<typeof ledger>(kind);
    const payment: Payment = {
      number,
      to: [prng.pick(KINDS), prng.pick(KEYS)],
      amount: prng.integer(2, 1_000_000),
      dueAtMs: begunAtMs + (number % 500),
    };
    const [account, way] = [accounts.of(key, wait), prng.pick(WAYS)];
    // These may share a batch with the transfer, and must change nothing.
    const others =
      kind === 'wallet' || prng.chance(0.7) ? [] : [account.payAndUndo(payment), account.pay(payment, 'misspelt')];
    void Promise.allSettled(others);
    if (prng.chance(0.8)) return await account.transfer(payment, way, prng.pick(PADDING));
    // A follower that is there first must see the transfer.
    let isSent = false;
    for await (const { transfers } of accounts.follow(key, { query: 'account' })) {
      if (transfers.includes(number)) return;
      if (!isSent) await account.transfer(payment, way, 0);
      isSent = true;
    }
    violated('backup', 'a follower has ended by itself');
  },
  async accountsOf(client, runtime) {
    const all = KINDS.flatMap((kind) =>
      KEYS.map((key) => ({ accounts: client.machine<typeof ledger>(kind), kind, key })),
    );
    // A credit sends nothing, so an outbox that is empty once nothing is pending stays empty.
    const until = runtime.now() + PATIENCE_MS;
    for (const { accounts, kind, key } of all) {
      while ((await accounts.of(key).account()).pending > 0 || (await accounts.show(key))?.outbox.length) {
        if (runtime.now() > until)
          violated('backup', `a payment of ${kind} "${key}" never ends: ${await workOf(accounts, key)}`);
        await delay(runtime, POLL_MS);
      }
    }
    return [
      ...(await Promise.all(all.map(({ accounts, key }) => accounts.of(key).account()))),
      await receiptsOf(client),
    ];
  },
};

/** Tells work that waits from work that is lost. */
async function workOf(accounts: Pick<Instances<AnyMachine>, 'listWork'>, key: string): Promise<string> {
  const found = [];
  for await (const work of accounts.listWork())
    if (work.key === key) found.push(`${work.name} is ${work.state} (${work.error?.message ?? 'no error'})`);
  return found.join(', ') || 'it has no work';
}

async function receiptsOf(client: FlotillaClient): Promise<Account> {
  const transfers = [];
  for await (const pair of client.scan({ prefix: RECEIPTS }))
    transfers.push(Number(pair.keyText().slice(RECEIPTS.length)));
  return { balance: 0, transfers };
}
