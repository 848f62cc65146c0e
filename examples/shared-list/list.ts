import { defineMachine } from 'flotilla';

export interface Item {
  readonly text: string;
  done: boolean;
}

/** Nothing here knows of browsers: servers on Node and Deno can run the same file. */
export const list = defineMachine({
  initial: () => ({ items: new Map<number, Item>(), lastId: 0 }),
  commands: {
    add(state, text: string) {
      if (text.trim() === '') throw new Error('An item needs a text.');
      state.items.set(++state.lastId, { text: text.trim(), done: false });
    },
    tick(state, id: number, done: boolean) {
      const item = state.items.get(id);
      if (item === undefined) throw new Error('Another tab has removed this item.');
      item.done = done;
    },
    discard(state, id: number) {
      state.items.delete(id);
    },
  },
});
