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

test('an update fails if an item with such fields was either edited or replaced', async () => {
  const stored = { items: [GIFT] };
  expect(await updated(Cart, stored, () => ({ items: [{ id: 1, count: 2 }] }))).toEqual([stored, 'InvalidValue']);
});

test('a field that a transform reads is known, although the output lacks it', async () => {
  const User = z.object({ nick: z.string().optional() }).transform(({ nick }) => ({ name: nick ?? 'nobody' }));
  expect(await updated(User, { nick: 'ada', age: 36 }, () => ({}))).toEqual([{ name: 'nobody', age: 36 }, undefined]);
});
