import type { KvGroups } from '@flotilla/kv';
import { defineMachine, machinesByName, storesOfMachines } from '@flotilla/machine/internal';
import { delay } from '@flotilla/runtime';
import { kvApplicationWith } from '../world/application.js';
import { BackupWorkload, type Bank, TIMEOUT_MS } from './backup-workload.js';
import { kvSubject } from './kv-subject.js';
import { withRestoredCopy } from './restored-copy.js';
import type { Subject } from './subject.js';

/** The faults split and move the groups of the first three. */
const ACCOUNTS = ['key 0', 'key 1', 'key 2', 'ada', 'grace', 'edsger', 'barbara', 'leslie'];
const POLL_MS = 250;

const account = /* @__PURE__ */ defineMachine({
  initial: () => ({ balance: 0, transfers: [] as number[] }),
  commands: {
    transfer(state, number: number, to: string, amount: number) {
      state.balance -= amount;
      state.transfers.push(number);
      this.send('default', to, 'credit', amount);
    },
    credit: (state, amount: number) => void (state.balance += amount),
  },
});

const BANK: Bank = {
  async transfer(client, number, prng) {
    const sender = client.machine<typeof account>().of(prng.pick(ACCOUNTS), { timeoutMs: TIMEOUT_MS });
    await sender.transfer(number, prng.pick(ACCOUNTS), prng.integer(1, 1_000_000));
  },
  async accountsOf(client, runtime) {
    const accounts = client.machine<typeof account>();
    // A credit sends nothing, so an outbox that is empty stays empty.
    for (const key of ACCOUNTS) while ((await accounts.show(key))?.outbox.length) await delay(runtime, POLL_MS);
    const shown = await Promise.all(ACCOUNTS.map((key) => accounts.show(key)));
    return shown.flatMap((instance) => instance?.state ?? []);
  },
  withRestored: (backup, runtime, read) => withRestoredCopy(backup, { runtime, groups: storesOfAccounts() }, read),
};

/** Accounts move money by messages while a client takes backups. Each is restored, and must show one moment. */
export function backupSubject(): Subject {
  return {
    ...kvSubject,
    raisesLevelAtOnce: true,
    application: kvApplicationWith(storesOfAccounts),
    workload: (context) => new BackupWorkload(context, BANK),
  };
}

function storesOfAccounts(): KvGroups {
  return storesOfMachines(machinesByName({ machine: account }), { printsFailures: false }).groups;
}
