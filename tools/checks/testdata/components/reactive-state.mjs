// Our objects in the reactive state of each library, and its objects as our values. Run with the condition "browser".
import { deepStrictEqual, equal } from 'node:assert';
import { defineMachine } from 'flotilla';
import { LocalCluster } from 'flotilla/testing';
import { freeze } from 'immer';
import { observable } from 'mobx';
import { proxy } from 'svelte/internal/client';
import { SvelteDate, SvelteMap, SvelteSet } from 'svelte/reactivity';
import { reactive } from 'vue';

const machine = defineMachine({ initial: () => ({}), commands: { save: (state, form) => (state.form = form) } });
const cluster = await LocalCluster.start({ nodes: 1, machine });
const { client } = cluster;
const form = () => ({ tags: ['new'], seats: new Map([[1, { by: 'Ada' }]]), days: new Set([2]), at: new Date(5) });

// The second map of so many keys shares its pairs with the first.
await Promise.all(Array.from({ length: 1_100 }, (_, at) => client.put(`many/${at}`, 'old')));
let many;
for await (many of client.follow({ prefix: 'many/' })) {
  if (many.get('many/0').text() === 'new') break;
  await client.put('many/0', 'new');
}
freeze(many, true);

for (const [name, wrap] of Object.entries({ vue: reactive, mobx: observable, svelte: proxy })) {
  const held = wrap({
    cluster,
    db: client,
    room: client.keyspace('room'),
    instance: client.machine().of(name),
    lock: await client.lock(name),
    leadership: await client.elect(`${name}/leader`),
    registration: await client.register(`${name}/alive`, ''),
    watch: client.watch(name),
    store: client.follow(name),
    state: client.machine().follow(name),
    many,
  });
  await held.db.json().put(name, wrap({ tags: ['new'] }), wrap({ ttlMs: 60_000 }));
  await held.db.put(`${name}/guarded`, '', { lock: held.lock });
  await held.room.put('key', name);
  deepStrictEqual(await held.instance.save(wrap(form())), form());
  for (const store of [held.store, held.state]) {
    await new Promise((resolve) => store.subscribe(({ connected }) => connected && resolve()));
  }
  deepStrictEqual(wrap({ snapshot: held.store.getSnapshot() }).snapshot.value.get(name).json(), { tags: ['new'] });
  deepStrictEqual(held.state.getSnapshot().value.form.tags[0], 'new');
  deepStrictEqual([held.many.size, held.many.get('many/0').text(), [...held.many.keys()].length], [1_100, 'new', 1_100]);
  equal(held.cluster.node('n1').nodeId > 0, true);
  await Promise.all([held.lock.release(), held.leadership.release(), held.registration.release()]);
  held.watch.close();
  console.log(name);
}

const { tags, seats, days, at } = form();
const svelteForm = { tags, seats: new SvelteMap(seats), days: new SvelteSet(days), at: new SvelteDate(at) };
deepStrictEqual(await cluster.of().save(svelteForm), form());
await cluster.stop();
