import { defineMachine } from 'flotilla';

/** The seats of one show. Each show is an instance, so the shows spread over the groups of the cluster. */
export const show = defineMachine({
  initial: () => ({ seats: new Map<string, { guest: string; bookedAt: Date }>() }),
  commands: {
    book(state, seat: string, guest: string) {
      if (state.seats.has(seat)) throw Object.assign(new Error(`seat ${seat} is taken`), { name: 'SeatTaken' });
      // The time comes from the log, so all replicas store the same.
      const booking = { guest, bookedAt: new Date(this.now) };
      state.seats.set(seat, booking);
      return booking;
    },
    cancel: (state, seat: string) => state.seats.delete(seat),
  },
  queries: { bookings: (state) => Object.fromEntries(state.seats) },
});
