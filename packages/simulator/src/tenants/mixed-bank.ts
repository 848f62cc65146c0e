// A bank whose accounts are tenants of two databases, instances of a machine, and keys.
import type { FlotillaClient } from '@flotilla/client';
import { type AnyMachine, defineMachine } from '@flotilla/machine';
import { databaseMachine } from '@flotilla/machine/internal';
import { FeatureLevel } from '@flotilla/protocol/internal';
import type { Database } from '@flotilla/sqlite-engine/internal/temporary';
import { violated } from '../invariants/invariant.js';
import { type Account, type Bank, TIMEOUT_MS } from '../subjects/backup-workload.js';

export const DATABASES = ['savings', 'loans'] as const;
const KINDS = ['savings', 'loans', 'wallet'] as const;
/** Each kind has the same ones, which must not be confused. */
const KEYS = ['key 0', 'key 1', 'ada'];
const RECEIPTS = '{till}/';
/** The bytes beside a transfer. The last takes several entries of the log, and several steps of a copy. */
const PADDING = [...Array.from({ length: 40 }, () => 0), 5_000, 5_000, 5_000, 700_000];

const ledger = {
  migrations: ['CREATE TABLE transfers (number INTEGER); CREATE TABLE padding (id INTEGER PRIMARY KEY, text TEXT)'],
  commands: {
    transfer(db: Database, number: number, padding: number) {
      db.prepare('INSERT INTO transfers VALUES (?)').run(number);
      db.prepare('REPLACE INTO padding VALUES (?, ?)').run(number % 2, `${number} `.repeat(padding / 4));
    },
  },
  queries: {
    account: (db: Database): Account => ({
      balance: 0,
      transfers: db
        .prepare<{ number: number }>('SELECT number FROM transfers')
        .all()
        .map(({ number }) => number),
    }),
  },
};

const wallet = /* @__PURE__ */ defineMachine({
  initial: () => ({ balance: 0, transfers: [] as number[] }),
  commands: { transfer: (state, number: number) => void state.transfers.push(number) },
  queries: { account: (state): Account => state },
});

export const MACHINES: Readonly<Record<(typeof KINDS)[number], AnyMachine>> = {
  savings: /* @__PURE__ */ databaseMachine(ledger, {}),
  loans: /* @__PURE__ */ databaseMachine(ledger, {}),
  wallet,
};

export const MIXED_BANK: Omit<Bank, 'withRestored'> = {
  level: FeatureLevel.databases,
  async transfer(client, number, prng) {
    const wait = { timeoutMs: TIMEOUT_MS };
    if (prng.chance(0.1))
      return await client.lock(
        '{till}',
        wait,
        async (lock) => void (await client.put(RECEIPTS + number, '', { ...wait, lock })),
      );
    if (prng.chance(0.1)) return void (await client.put(RECEIPTS + number, '', wait));
    const [accounts, key] = [client.machine<typeof ledger>(prng.pick(KINDS)), prng.pick(KEYS)];
    if (prng.chance(0.8)) return await accounts.of(key, wait).transfer(number, prng.pick(PADDING));
    // A follower that is there first must see the transfer.
    let isSent = false;
    for await (const { transfers } of accounts.follow(key, { query: 'account' })) {
      if (transfers.includes(number)) return;
      if (!isSent) await accounts.of(key, wait).transfer(number, 0);
      isSent = true;
    }
    violated('backup', 'a follower has ended by itself');
  },
  async accountsOf(client) {
    const accounts = KINDS.flatMap((kind) => KEYS.map((key) => client.machine<typeof ledger>(kind).of(key).account()));
    return [...(await Promise.all(accounts)), await receiptsOf(client)];
  },
};

async function receiptsOf(client: FlotillaClient): Promise<Account> {
  const transfers = [];
  for await (const pair of client.scan({ prefix: RECEIPTS }))
    transfers.push(Number(pair.keyText().slice(RECEIPTS.length)));
  return { balance: 0, transfers };
}
