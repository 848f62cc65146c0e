import { defineMachine, type EffectContext, type EffectOptions, type Failure } from '@flotilla/machine';

export const initial = () => ({ heard: [] as unknown[] });
export const order = defineMachine({
  initial,
  commands: {
    pay(_, total: number, options: Omit<EffectOptions, 'done' | 'failed'> = {}): string {
      const id = this.effect('charge', [total], { done: 'paid', failed: 'declined', ...options });
      if (total < 0) throw new RangeError('undone');
      return id;
    },
    payMany(_, count: number) {
      for (let n = 0; n < count; n++) this.effect('charge', [n], { done: 'paid' });
    },
    any(_, ...given: unknown[]) {
      this.effect(...(given as ['charge', [number]]));
    },
    cancel(_, id: string): boolean[] {
      return [this.cancel(id), this.cancel(id)];
    },
    paid(state, receipt: unknown, total: number) {
      state.heard.push([receipt, total, this.caller]);
    },
    declined: (state, error: Failure, total: number) => void state.heard.push([error, total]),
  },
  queries: { heard: (state) => state.heard },
  effects: { charge: async (total: number): Promise<unknown> => `receipt ${total}` },
});

/** A stand-in whose attempts end when the test says so. */
export function heldCharges() {
  const attempts: (EffectContext & PromiseWithResolvers<unknown>)[] = [];
  function charge(this: EffectContext): Promise<unknown> {
    const attempt = { ...this, ...Promise.withResolvers<unknown>() };
    attempts.push(attempt);
    return attempt.promise;
  }
  return { attempts, effects: { charge } };
}
