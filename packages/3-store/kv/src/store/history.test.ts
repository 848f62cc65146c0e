import { expect, test } from 'vitest';
import { KvStore } from './kv-store.js';

test('positions stay valid when versions are dropped and the list is resized', () => {
  const store = new KvStore();
  const { history } = store;
  for (let count = 0; count < 20_000; count++) {
    store.put('key', new Uint8Array(0), 0);
    store.commit();
  }
  for (let position = 0; position < 19_999; position += 777) {
    store.compact(position + 2);
    store.compactSome();
    const found = [history.first, history.end, history.at(position).mod, history.at(19_999).mod, history.seek(0)];
    expect(found).toEqual([position, 20_000, position + 2, 20_001, position]);
  }
  expect(history.bytes).toBeLessThan(20_000);
});

test('a slice holds neither dropped versions nor later ones', () => {
  const store = new KvStore();
  const write = (): number => (store.put('key', new Uint8Array(0), 0), store.commit());
  while (write() < 10);
  const slice = store.history.slice(store.history.first);
  write();
  store.compact(8);
  store.compactSome();
  expect(slice.versions.filter((held) => held !== undefined).map(({ mod }) => mod)).toEqual([8, 9, 10]);
});
