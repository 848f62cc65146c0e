import { type AnyMachine, defineMachine, type Failure, type StateOf } from '@flotilla/machine';
import type { Prng } from '@flotilla/runtime/virtual';
import { WatchedMachine } from '../machines/watched-machine.js';
import { BrokenDeploys } from './broken-deploys.js';
import { BUSY_INSTANCES, machineSubject } from './machine-subject.js';
import type { Subject } from './subject.js';

const OPENING_BALANCE = 1_000;
/** A receiver refuses this amount. */
const UNLUCKY = 13;

/** Accounts that move money by messages, and pay some out by an effect. Its sum must stay, and each sender's order. */
export function bankSubject(): Subject {
  const account = defineMachine({
    initial: () => ({
      balance: OPENING_BALANCE,
      paidOut: 0,
      transfers: 0,
      /** By sender, the number of its last transfer. */
      last: new Map<string | undefined, number>(),
      overtaken: 0,
    }),
    commands: {
      transfer(state, key: string, amounts: readonly number[]) {
        for (const amount of amounts) {
          state.balance -= amount;
          this.send({ machine: 'default', key, failed: 'refund' }, 'credit', amount, ++state.transfers);
        }
      },
      credit(state, amount: number, number: number) {
        if (amount === UNLUCKY) throw new RangeError('refused');
        if (number < (state.last.get(String(this.sender?.key)) ?? 0)) state.overtaken++;
        state.last.set(String(this.sender?.key), number);
        state.balance += amount;
      },
      withdraw(state, amount: number) {
        state.balance -= amount;
        this.effect('payOut', [amount], { done: 'paid', failed: 'refund', attempts: 3 });
      },
      paid: (state, amount: number) => void (state.paidOut += amount),
      refund: (state, _error: Failure, amount: number) => void (state.balance += amount),
    },
    queries: { balance: (state) => state.balance },
    effects: { payOut: async (amount: number) => amount },
  });
  type Account = StateOf<typeof account>;
  const amount = (random: Prng): number => random.integer(10, 20);
  const calls = {
    transfer: (random: Prng) => [random.pick(BUSY_INSTANCES), [amount(random), amount(random)]],
    withdraw: (random: Prng) => [amount(random)],
    balance: () => [],
  };
  const invariants = { 'no message overtakes another': ({ overtaken }: Account) => overtaken === 0 };
  const atRest = {
    'money keeps its sum': (accounts: ReadonlyMap<unknown, Account>) =>
      [...accounts.values()].reduce((sum, { balance, paidOut }) => sum + balance + paidOut, 0) ===
      OPENING_BALANCE * BUSY_INSTANCES.length,
  };
  const watched = new WatchedMachine(account, [], { effects: account.effects });
  const deploys = new BrokenDeploys(watched.variants[0] as AnyMachine);
  return machineSubject({ machines: [{ watched, keys: BUSY_INSTANCES, calls, invariants }], atRest }, { deploys });
}
