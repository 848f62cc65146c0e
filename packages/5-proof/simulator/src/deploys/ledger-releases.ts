// A typed machine that books each payment four times: by its call, a timer, a message and an effect.
import { type AnyMachine, defineMachine } from '@flotilla/machine';
import type { RolledRelease } from './rollout.js';

export const WAYS = ['call', 'timer', 'message', 'effect'] as const;
export const LEDGERS: readonly string[] = ['north', 'south', 'east', 'west'];
/** Longer than the restart of a member (virtual ms). */
const TIMER_MS = 4_000;

export interface Payment {
  readonly id: number;
  readonly currency?: string;
}

export type Booking = readonly [id: number, way: string, currency: string];

export interface LedgerRelease extends RolledRelease {
  readonly code: AnyMachine;
  /** Whether its program passes a currency. */
  readonly hasCurrency: boolean;
}

/** All releases have the same text. Only their names tell the members that they differ, as behind a helper. */
function ledgerWith(read: (payment: Payment) => Payment, previous?: AnyMachine): AnyMachine {
  const currencyOf = (payment: Payment): string => read(payment).currency ?? 'EUR';
  return defineMachine({
    ...(previous && { previous }),
    initial: () => ({ bookings: [] as Booking[] }),
    commands: {
      pay(state, payment: Payment) {
        state.bookings.push([payment.id, 'call', currencyOf(payment)]);
        this.schedule(this.now + TIMER_MS, 'book', 'timer', read(payment));
        this.send('default', LEDGERS[payment.id % LEDGERS.length], 'book', 'message', read(payment));
        this.effect('charge', [read(payment)], { done: 'charged', attempts: 1_000 });
      },
      book(state, way: string, payment: Payment) {
        state.bookings.push([payment.id, way, currencyOf(payment)]);
      },
      charged(state, charged: string, { id }: Payment) {
        state.bookings.push([id, 'effect', charged]);
      },
    },
    queries: { bookings: (state) => state.bookings },
    effects: { charge: async (payment: Payment) => currencyOf(payment) },
  }) as AnyMachine;
}

const whole = (payment: Payment): Payment => payment;
const release = (name: string, code: AnyMachine, hasCurrency: boolean): LedgerRelease => ({
  name,
  code,
  hasCurrency,
  isBad: false,
});

export const EUROS: LedgerRelease = /* @__PURE__ */ release(
  'euros',
  ledgerWith(({ id }) => ({ id })),
  false,
);
export const CURRENCIES: LedgerRelease = /* @__PURE__ */ release('currencies', ledgerWith(whole), true);
/** A second version. Until all members have it, its first version runs, which drops the currency. */
export const VERSION_ON_EUROS: LedgerRelease = /* @__PURE__ */ release(
  'a version on euros',
  ledgerWith(whole, EUROS.code),
  true,
);
export const LAST_VERSION: LedgerRelease = /* @__PURE__ */ release(
  'the last version',
  ledgerWith(whole, CURRENCIES.code),
  true,
);
