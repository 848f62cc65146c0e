import { expect, test } from 'vitest';
import { z } from 'zod';
import { FakeCluster } from '../../test/fake-cluster.js';

const Item = z.object({ id: z.number(), count: z.number().default(1) });
const Cart = z.object({ note: z.string().optional(), items: z.array(Item).default([]), first: Item.optional() });
const [ONE, TWO] = [1, 2].map((id) => ({ id, count: 1 })) as [z.infer<typeof Item>, z.infer<typeof Item>];
const GIFT = { ...ONE, gift: true };

/** What is stored after the update, and the code of its error. */
async function updated<S extends z.ZodType>(schema: S, stored: object, change: (value: z.output<S>) => z.input<S>) {
  const cluster = await FakeCluster.start();
  const db = await cluster.connect();
  const steps = async (): Promise<unknown[]> => {
    await db.json().put('k', stored);
    const update = db.json(schema).update('k', (value) => change(value as z.output<S>));
    const code = await update.then(
      () => undefined,
      (error: { code: string }) => error.code,
    );
    return [await db.json().get('k'), code];
  };
  return await cluster.settle(steps());
}

test.each<[string, object, (cart: z.output<typeof Cart>) => z.input<typeof Cart>, object]>([
  ['at the top', { tax: 7 }, () => ({ note: 'a' }), { note: 'a', items: [], tax: 7 }],
  ['in a part', { first: GIFT }, () => ({ first: TWO }), { items: [], first: { ...TWO, gift: true } }],
  ['beside a field that it deletes', { note: 'a', tax: 7 }, () => ({}), { items: [], tax: 7 }],
  ['in items that move', { items: [GIFT] }, ({ items }) => ({ items: [TWO, ...items] }), { items: [TWO, GIFT] }],
  ['but not in an item that it removes', { items: [GIFT, TWO] }, () => ({ items: [TWO] }), { items: [TWO] }],
  ['but not in a part that it removes', { first: GIFT }, () => ({}), { items: [] }],
])('an update keeps the fields that its schema lacks %s', async (_, stored, change, wanted) => {
  expect(await updated(Cart, stored, change)).toEqual([wanted, undefined]);
});

test.each<[string, object, (cart: z.output<typeof Cart>) => z.input<typeof Cart>]>([
  ['was either edited or replaced', { items: [GIFT] }, () => ({ items: [{ id: 1, count: 2 }] })],
  ['has left its list for another place', { items: [GIFT] }, ({ items }) => ({ first: items[0]! })],
  ['has moved into a list', { first: GIFT }, ({ first }) => ({ items: [first!] })],
  ['looks like one that is gone', { items: [GIFT, ONE] }, ({ items }) => ({ items: items.slice(1) })],
])('an update fails if a part with such fields %s', async (_, stored, change) => {
  expect(await updated(Cart, stored, change)).toEqual([stored, 'InvalidValue']);
});

test('an update fails if a computed default hides which fields its schema lacks', async () => {
  let calls = 0;
  const Ticket = z.object({ id: z.number().default(() => ++calls) });
  expect(await updated(Ticket, { tax: 7 }, (ticket) => ticket)).toEqual([{ tax: 7 }, 'InvalidValue']);
});

test('an update keeps such fields within a transformed part, and one that is named like a method', async () => {
  const Shelf = z.object({ by: z.record(z.string(), Item).transform((by) => new Map(Object.entries(by))) });
  const stored = { by: { a: GIFT }, constructor: 'ada' };
  const [value] = await updated(Shelf, stored, ({ by }) => ({ by: { ...Object.fromEntries(by), b: TWO } }));
  expect(JSON.stringify(value)).toBe(JSON.stringify({ by: { a: GIFT, b: TWO }, constructor: 'ada' }));
});

test('a field that a transform reads is known, although the output lacks it', async () => {
  const User = z.object({ nick: z.string().optional() }).transform(({ nick }) => ({ name: nick ?? 'nobody' }));
  expect(await updated(User, { nick: 'ada', age: 36 }, () => ({}))).toEqual([{ name: 'nobody', age: 36 }, undefined]);
});
