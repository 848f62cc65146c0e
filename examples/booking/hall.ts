import { defineMachine } from 'flotilla';
import * as v from 'valibot';

const HOLD_MS = 10_000;
const oneSeat = v.tuple([v.pipe(v.string(), v.regex(/^[A-C][1-8]$/))]);

export const hall = defineMachine({
  /** A seat with a timer is only held. */
  initial: () => new Map<string, { guest: string | undefined; timer?: string; until?: number }>(),
  commands: {
    hold(seats, seat: string) {
      if (seats.has(seat)) throw new Error(`${seat} is taken`);
      const until = this.now + HOLD_MS;
      seats.set(seat, { guest: this.caller, timer: this.schedule(until, 'release', seat), until });
    },
    buy(seats, seat: string) {
      const held = seats.get(seat);
      if (held?.guest !== this.caller || !this.cancel(held?.timer)) throw new Error(`you do not hold ${seat}`);
      seats.set(seat, { guest: this.caller });
    },
    release: (seats, seat: string) => seats.delete(seat),
  },
  schemas: { hold: oneSeat, buy: oneSeat },
});
