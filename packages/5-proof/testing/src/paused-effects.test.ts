import type { FlotillaClient } from '@flotilla/client';
import { defineMachine } from '@flotilla/machine';
import { expect, test } from 'vitest';
import { allOf, withCluster } from '../test/machine-scene.js';

const HOUR_MS = 3_600_000;

function mailer() {
  const sent: string[] = [];
  const machine = defineMachine({
    initial: () => ({}),
    commands: {
      open: () => undefined,
      mail(_state, to: string) {
        this.effect('mail', [to]);
      },
      mailAndEnd(_state, to: string) {
        this.effect('mail', [to]);
        this.remove();
      },
      mailIn(_state, ms: number, to: string) {
        this.schedule(this.now + ms, 'mail', to);
      },
      forward(_state, key: string, to: string) {
        this.send('default', key, 'mail', to);
      },
    },
    effects: { mail: (to: string) => void sent.push(to) },
  });
  return { machine, sent };
}

const exported = (db: FlotillaClient): Promise<string[]> => allOf(db.exportLines({ prefix: '_machine/' }));

test('an imported instance reaches the outside world on no path, until its effects are resumed', () => {
  const { machine, sent } = mailer();
  return withCluster(machine, async ({ cluster, wait, lead, report }) => {
    const db = cluster.client;
    await cluster.of('copy').mailIn(HOUR_MS, 'by a timer');
    await cluster.of('ending').open();
    const lines = await exported(db);
    await db.importLines(lines);
    expect(await exported(db)).toEqual(lines);
    await cluster.of('copy').mail('by a call');
    await cluster.of('copy').forward('live', 'by a message');
    await cluster.of('ending').mailAndEnd('after a removal');
    await cluster.of('live').mail('live');
    await cluster.advance(HOUR_MS);
    await cluster.crash('n2');
    await cluster.restart('n2');
    for (const name of ['n2', 'n1']) await lead(name).then(() => wait(2_000));
    expect(sent).toEqual(['live']);
    expect(await report()).toMatchObject({ pausedEffects: { isRestored: false, items: 4 }, outbox: [] });

    expect(await db.resumeEffects()).toBe(true);
    await wait(10_000);
    expect(sent.toSorted()).toEqual(['after a removal', 'by a call', 'by a message', 'by a timer', 'live']);
    expect(await report()).not.toHaveProperty('pausedEffects');
    expect(await db.resumeEffects()).toBe(false);
  });
});

test('an import of plain keys pauses nothing, and neither does an imported instance that was removed', () => {
  const { machine, sent } = mailer();
  return withCluster(
    machine,
    async ({ cluster }) => {
      const db = cluster.client;
      await cluster.of('a').open();
      await db.importLines([...(await exported(db)), '{"key":"{b}","value":""}']);
      await cluster.remove('a');
      await Promise.all(['a', 'b'].map((key) => cluster.of(key).mail(key)));
      await cluster.idle();
      expect([sent.toSorted(), await db.resumeEffects()]).toEqual([['a', 'b'], false]);
    },
    { nodes: 1 },
  );
});

test('a program without effects goes on after an import, with its messages', () => {
  const counter = defineMachine({
    initial: () => ({ count: 0 }),
    commands: {
      add: (state) => ++state.count,
      tell() {
        this.send('default', 'other', 'add');
      },
    },
    queries: { count: ({ count }) => count },
  });
  return withCluster(
    counter,
    async ({ cluster, report }) => {
      await cluster.of('a').add();
      await cluster.client.importLines(await exported(cluster.client));
      await cluster.of('a').tell();
      await cluster.idle();
      expect(await cluster.of('other').count()).toBe(1);
      expect(await report()).not.toHaveProperty('pausedEffects');
    },
    { nodes: 1 },
  );
});
