import { unreachable } from '@flotilla/errors/internal';
import { expect, test, vi } from 'vitest';
import { type KeyValuePair, lazyStore, type LiveSnapshot, type LiveStore } from '../src/index.js';
import { sharedStore } from '../src/live/shared-store.js';
import { clientProcess, loopOver, start } from './lock-cluster.js';

type Pairs = ReadonlyMap<string, KeyValuePair>;

const shown = ({ value, connected, error }: LiveSnapshot<Pairs>): string =>
  `${value ? [...value.keys()].join() : '-'} ${connected ? 'connected' : 'offline'}${error ? ` ${error.message}` : ''}`;

/** Subscribes, and returns what the listener has seen so far. */
function shownBy({ subscribe }: LiveStore<Pairs>): { seen: string[]; unsubscribe: () => void } {
  const seen: string[] = [];
  return { seen, unsubscribe: subscribe((snapshot) => seen.push(shown(snapshot))) };
}

test('follow yields a new map after each change, and leaves earlier ones as they were, also frozen ones', async () => {
  const cluster = await start(1);
  const db = await cluster.connect();
  const { seen } = loopOver(db.follow({ prefix: '' }), (pairs) => Object.freeze(Object.assign(pairs, { set: null })));
  for (const key of ['a', 'b']) await cluster.virtual.advance(100).then(() => cluster.settle(db.put(key, '')));
  await cluster.virtual.advance(100);
  expect(seen.map((pairs) => [...pairs.keys()].join())).toEqual(['', 'a', 'a,b']);
});

test('a store keeps its value through an outage, and says whether it is connected', async () => {
  const cluster = await start(2);
  const db = await cluster.connect();
  await cluster.settle(db.put('a', ''));
  const told: boolean[] = [];
  const store = db.follow({ prefix: '' }, { onConnection: (connected) => told.push(connected) });
  const { seen } = shownBy(store);
  await cluster.virtual.advance(1_000);
  for (const node of cluster.all) node.crash('none');
  await cluster.virtual.advance(15_000);
  for (const name of ['n1', 'n2', 'n3']) await cluster.node(name).start();
  await cluster.virtual.advance(15_000);
  await cluster.settle(db.put('b', ''));
  await cluster.virtual.advance(1_000);
  expect(seen).toEqual(['- offline', 'a offline', 'a connected', 'a offline', 'a connected', 'a,b connected']);
  expect(told).toEqual([true, false, true]);
  expect(shown(store.getServerSnapshot())).toBe('- offline');
});

test.for(['crash', 'freeze'])('a quiet store says when it last heard from servers that then %s', async (fault) => {
  const cluster = await start(4);
  const { client, runtime } = await clientProcess(cluster, 'page');
  const store = lazyStore(() => client.follow({ prefix: '' }));
  const ageMs = (): number => runtime.wallClock() - store.getSnapshot().heardAtMs!;
  const { seen } = shownBy(store);
  expect(store.getSnapshot().heardAtMs).toBeUndefined();
  await cluster.virtual.advance(1_000);
  const changes = seen.length;
  await cluster.virtual.advance(60_000);
  expect([ageMs() < 5_000, seen.length]).toEqual([true, changes]);
  await cluster.virtual.advance(60_000);
  for (const node of cluster.all) {
    if (fault === 'crash') node.crash('none');
    else node.runtime.pause({ clock: 'stands-still' });
  }
  await cluster.virtual.advance(60_000);
  expect(store.getSnapshot().connected).toBe(false);
  expect(ageMs()).toSatisfy((ms: number) => ms >= 60_000 && ms < 65_000);
});

test('a loop over snapshots goes on through an outage, and ends with its signal or with the client', async () => {
  const cluster = await start(5);
  const db = await cluster.connect();
  const [store, stop] = [db.follow({ prefix: '' }), new AbortController()];
  const loops = [store.snapshots({ signal: stop.signal }), store.snapshots(), lazyStore(() => store).snapshots()];
  const seen = loops.map((loop) => loopOver(loop, shown));
  await cluster.virtual.advance(1_000);
  stop.abort();
  for (const node of cluster.all) node.crash('none');
  await cluster.virtual.advance(15_000);
  for (const name of ['n1', 'n2', 'n3']) await cluster.node(name).start();
  await cluster.settle(db.put('a', ''));
  await cluster.virtual.advance(15_000);
  await cluster.settle(db.close());
  await cluster.virtual.advance(1);
  expect(seen.map((loop) => [loop.seen.at(-1), loop.end.state])).toEqual([
    [' connected', 'resolved'],
    ['a offline', 'resolved'],
    ['a offline', 'resolved'],
  ]);
  expect(seen[1]?.seen).toEqual(expect.arrayContaining([' offline', 'a connected']));
});

test('a store watches from its first subscriber to its last, and starts again', async () => {
  const cluster = await start(3);
  const db = await cluster.connect();
  const watch = vi.spyOn(db, 'watch');
  const store = db.follow({ prefix: '' });
  const after = (act: () => void) => (act(), cluster.virtual.advance(1_000).then(() => shown(store.getSnapshot())));
  await after(() => shownBy(store).unsubscribe());
  expect(watch).not.toHaveBeenCalled();
  const [first, second] = [shownBy(store), shownBy(store)];
  expect(await after(first.unsubscribe)).toBe(' connected');
  expect(await after(second.unsubscribe)).toBe(' offline');
  expect(watch.mock.results.map(({ value }) => value.connected)).toEqual([false]);
  await cluster.settle(db.put('a', ''));
  expect(await after(() => shownBy(store))).toBe('a connected');
});

test('a store ends without an error at an abort or a close, and with one if its keyspace is dropped', async () => {
  const cluster = await start(4);
  const db = await cluster.connect();
  const [room, aborted] = [db.keyspace('room'), new AbortController()];
  await cluster.settle(room.put('a', ''));
  const stores = [{ signal: aborted.signal }, {}, {}].map((options) => room.follow({ prefix: '' }, options));
  for (const store of stores) shownBy(store);
  await cluster.virtual.advance(1_000);
  aborted.abort();
  stores[1]!.close();
  await cluster.settle(db.keyspaces.drop('room'));
  await cluster.virtual.advance(1_000);
  expect(stores.map((store) => shown(store.getSnapshot()))).toEqual([
    'a offline',
    'a offline',
    expect.stringMatching(/^ offline KeyspaceDropped/),
  ]);
});

test('a lazy store opens for its first subscriber, and again after Unreachable', async () => {
  const inner = sharedStore<Pairs>(
    async (publish) => publish({ value: new Map(), connected: true }),
    () => 0,
  );
  const open = vi.fn(async () => inner).mockRejectedValueOnce(unreachable('ws://a', 'nobody there'));
  const store = lazyStore(open);
  shownBy(store).unsubscribe();
  await Promise.resolve();
  expect(open).not.toHaveBeenCalled();
  const { seen, unsubscribe } = shownBy(store);
  await new Promise<void>((resolve) => store.subscribe(({ connected }) => connected && resolve()));
  unsubscribe();
  expect(seen).toEqual(['- offline', '- offline Unreachable: nobody there', '- offline', ' connected']);
});

test('objects with private fields have a tag of their own, so that Vue does not wrap them', async () => {
  const cluster = await start(5);
  const db = await cluster.connect();
  const held = await cluster.settle(
    Promise.all([db.lock('a'), db.elect('b'), db.lease({ key: 'h' }), db.register('c', '')]),
  );
  const views = [db.keyspace('d'), db.watch('e'), db.keyspace('d').watch('f'), db.follow('g'), db.txn()];
  const objects: object[] = [db, db.admin, db.keyspaces, db.leases, db.json(), ...held, ...views];
  const isWrapped = (each: object) => Object.prototype.toString.call(each) === '[object Object]';
  expect(objects.filter((each) => isWrapped(each) && each.constructor !== Object)).toEqual([]);
});
