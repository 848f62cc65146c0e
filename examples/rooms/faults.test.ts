import { createHash } from 'node:crypto';
import { findChromium, until } from '@flotilla/fleet';
import type { Page } from 'playwright';
import { describe, expect, test } from 'vitest';
import * as Y from 'yjs';
import type * as Document from './document.ts';
import { expectList, expectText, PATIENCE, post, saved, startRooms, write } from './test/rooms.ts';

const MIB = 1024 * 1024;

/** Lines that all differ, so that a piece in the wrong place changes the text. */
const linesOf = (bytes: number): string =>
  Array.from({ length: bytes / 1_024 }, (_, number) => `${`${number} `.repeat(512).slice(0, 1_023)}\n`).join('');

async function paste(page: Page, text: string): Promise<void> {
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await page.getByLabel('Document').press('Control+End');
  await page.evaluate((copied) => navigator.clipboard.writeText(copied), text);
  await page.keyboard.press('Control+V');
}

async function expectLongText(pages: readonly Page[], text: string): Promise<void> {
  const digestOf = (whole: string): string => `${whole.length} ${createHash('sha256').update(whole).digest('hex')}`;
  for (const page of pages)
    await expect
      .poll(async () => digestOf(await page.getByLabel('Document').inputValue()), { ...PATIENCE, interval: 500 })
      .toBe(digestOf(text));
}

describe.skipIf(findChromium() === undefined).for(['node', 'deno'] as const)('on %s', (runtime) => {
  const start = () => startRooms([runtime, runtime, runtime]);

  test('after each of three reloads, a user has one key and is shown once', async () => {
    const rooms = await start();
    const [ada, bob] = [await rooms.open('ada', 0), await rooms.open('bob', 1)];
    const keys = async (): Promise<string[]> => {
      const { kvs } = await rooms.client.range({ prefix: 'online/{lobby}/ada/' });
      return kvs.map(({ key }) => new TextDecoder().decode(key));
    };
    const first = await keys();
    expect(first).toHaveLength(1);
    for (let reloads = 0; reloads < 3; reloads++) {
      await ada.reload();
      await saved(ada);
      expect(await keys()).toEqual(first);
      await expectList([ada, bob], 'online', ['ada', 'bob']);
    }
    await ada.close();
    await expectList([bob], 'online', ['bob']);
  });

  test('no letter and no note is lost or doubled when each member is killed, or the host is stopped', async () => {
    const rooms = await start();
    const [ada, bob] = [await rooms.open('ada', 0), await rooms.open('bob', 1)];
    await write(ada, '|');
    await expectText([bob], '|');
    let text = '|';
    const notes: string[] = [];
    for (const at of [0, 1, 2]) {
      const typing = Promise.all([write(ada, `ada${at} `, 'Home'), write(bob, ` bob${at}`)]);
      await rooms.members[at]!.end('SIGKILL');
      await typing;
      await post(bob, `killed ${at}`);
      notes.push(`bob: killed ${at}`);
      await expectText([ada, bob], (text = `ada${at} ${text} bob${at}`));
      await expectList([ada, bob], 'notes', notes);
      await rooms.restart(at);
    }

    const host = await until('the wall has a host', () => rooms.host());
    expect(await rooms.members[host]!.end('SIGTERM')).toMatchObject({ code: 0 });
    await post(ada, 'stopped');
    const late = await rooms.open('late', (host + 1) % 3);
    await expectText([late], text);
    await expectList([ada, bob, late], 'notes', [...notes, 'ada: stopped']);
    await expectList([ada, bob, late], 'online', ['ada', 'bob', 'late']);
  });

  test('the pages of a paused host move to another member, and the host overwrites nothing when it wakes', async () => {
    const rooms = await start();
    const [ada, bob] = [await rooms.open('ada', 0), await rooms.open('bob', 1)];
    await post(ada, 'before');
    await expectList([ada, bob], 'notes', ['ada: before']);

    const host = await until('the wall has a host', () => rooms.host());
    rooms.members[host]!.signal('SIGSTOP');
    // This note waits in a socket of the paused host, and the page sends it to the next host too.
    await post(bob, 'during');
    await write(ada, 'paused');
    await expectList([ada, bob], 'notes', ['ada: before', 'bob: during']);
    await expectText([ada, bob], 'paused');

    rooms.members[host]!.signal('SIGCONT');
    const late = await rooms.open('late', host);
    await post(late, 'after');
    const notes = ['ada: before', 'bob: during', 'late: after'];
    await expectList([ada, bob, late], 'notes', notes);

    // The next host shows what was stored.
    for (const page of [ada, bob, late]) await page.close();
    await until('the last socket has released the lock', async () => (await rooms.host()) === undefined);
    await expectList([await rooms.open('next', 2)], 'notes', notes);
  });

  test('a page without its members says so, warns before a reload, and saves its work when they are back', async () => {
    const rooms = await start();
    const ada = await rooms.open('ada', 0);
    await expectList([ada], 'online', ['ada']);
    for (const member of rooms.members) await member.end('SIGKILL');
    await ada.getByText('Offline', { exact: true }).waitFor();
    await expectList([ada], 'online', []);
    for (const old of ['#editor.old', '#notes.old']) await ada.locator(old).waitFor({ state: 'attached' });

    await post(ada, 'on the train');
    await ada.getByText('on the train (not saved yet)').waitFor();
    const isReloadAllowed = await ada.evaluate("dispatchEvent(new Event('beforeunload', { cancelable: true }))");
    expect(isReloadAllowed).toBe(false);
    await write(ada, 'offline');
    await ada.getByText('Offline. Your changes are only in this tab.').waitFor();

    await Promise.all([0, 1, 2].map((at) => rooms.restart(at)));
    await saved(ada);
    const bob = await rooms.open('bob', 1);
    await expectText([bob], 'offline');
    await expectList([ada, bob], 'notes', ['ada: on the train']);
    await expectList([ada, bob], 'online', ['ada', 'bob']);
    expect(await ada.locator('.old').count()).toBe(0);

    // During a composition, the page does not learn of the removal before it has tried to save.
    await ada.getByLabel('Document').dispatchEvent('compositionstart');
    await rooms.client.machine('document').remove('lobby');
    await write(ada, '!');
    await ada.getByText('Loading…').or(ada.locator('#unsaved:visible')).first().waitFor();
    await ada.getByLabel('Document').dispatchEvent('compositionend');
    await expectText([ada], '');
    expect(await ada.locator('#unsaved pre').textContent()).toBe('offline!');
  });

  test('the edit of another user leaves a word of an input method, and imported carriage returns, as they are', async () => {
    const rooms = await start();
    const imported = new Y.Doc();
    imported.getText().insert(0, 'one\r\ntwo');
    const documents = rooms.client.machine<typeof Document>('document');
    await documents.of('lobby').push({ read: undefined, written: undefined }, Y.encodeStateAsUpdate(imported));
    const [ada, bob] = [await rooms.open('ada', 0), await rooms.open('bob', 1)];
    await write(ada, '!');
    const input = await ada.context().newCDPSession(ada);
    await input.send('Input.imeSetComposition', { text: 'ni', selectionStart: 2, selectionEnd: 2 });
    await write(bob, 'B', 'Home');
    await expectText([await rooms.open('late', 2)], 'Bone \ntwo!ni');
    await input.send('Input.insertText', { text: '你好' });
    await expectText([ada, bob], 'Bone \ntwo!你好');
  });

  test('a paste of 3 MiB reaches an open page and a late page, also as a snapshot, and blocks no later edit', async () => {
    const rooms = await start();
    const [ada, bob] = [await rooms.open('ada', 0), await rooms.open('bob', 1)];
    const [large, second] = [linesOf(3 * MIB), linesOf(MIB / 4)];
    await paste(ada, large);
    await write(ada, 'a');
    await expectLongText([bob], `${large}a`);
    // Another large update turns the rows before it into a snapshot.
    await paste(bob, second);
    await write(bob, 'b');
    await Promise.all([ada, bob].map(saved));
    await expectLongText([ada, bob, await rooms.open('late', 2)], `${large}a${second}b`);
  });

  test('open pages start again when the document is removed, and when it is restored from an automatic backup', async () => {
    const rooms = await start();
    const [ada, bob] = [await rooms.open('ada', 0), await rooms.open('bob', 1)];
    await write(ada, 'kept');
    await expectText([bob], 'kept');
    const savedAt = Date.now();
    const pointWithText = async (): Promise<string | undefined> => {
      const { points } = JSON.parse(await rooms.flotilla('backup list data/backups --json'));
      return (points as { time: string; timeMs: number }[]).find(({ timeMs }) => timeMs > savedAt + 1_000)?.time;
    };
    const at = await until('a backup has the text', pointWithText, { retryErrors: true, everyMs: 1_000 });
    const restore = (): Promise<string> =>
      rooms.flotilla(`tenant copy-from data/backups lobby --database document --at ${at} --yes`);

    await write(bob, ' and lost');
    await expectText([ada], 'kept and lost');
    await restore();
    await expectText([ada, bob], 'kept');
    await ada.getByText('The document was restored or removed.').waitFor();

    await ada.clock.setFixedTime(Date.now());
    await rooms.flotilla('tenant remove lobby --database document --yes');
    await expectText([ada, bob], '');
    await write(ada, 'in between');
    await expectText([bob], 'in between');
    expect(await ada.locator('#notice').textContent(), 'typing does not clear a new notice').not.toBe('');
    await restore();
    await expectText([ada, bob], 'kept');
    await write(bob, '!');
    await expectText([ada, bob, await rooms.open('late', 2)], 'kept!');
  });
});
