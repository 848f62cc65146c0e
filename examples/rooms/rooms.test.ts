import { findChromium } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { expectList, expectText, PATIENCE, post, saved, startRooms, write } from './test/rooms.ts';

const MARKUP = '<img src=x onerror=alert(1)>';

test.skipIf(findChromium() === undefined)(
  'two pages share a text, cursors and notes, and start again after a removal',
  async () => {
    const rooms = await startRooms(['deno', 'node', 'deno']);
    const [ada, bob] = [await rooms.open('ada', 0), await rooms.open('bob', 1)];
    await expectList([ada, bob], 'online', ['ada', 'bob']);

    await write(ada, 'sea');
    await expectText([bob], 'sea');
    await write(bob, '<b> ', 'Home');
    await expectText([ada, bob], '<b> sea');
    // A cursor repeats its line up to its place.
    await expect.poll(() => bob.locator('[data-user=ada]').allTextContents(), PATIENCE).toEqual(['<b> sea']);
    await expect.poll(() => ada.locator('[data-user=bob]').allTextContents(), PATIENCE).toEqual(['<b> ']);

    await post(bob, MARKUP);
    await expectList([ada, bob], 'notes', [`bob: ${MARKUP}`]);

    const tooLong = 'x'.repeat(300);
    await bob.getByLabel('Note').focus();
    await bob.keyboard.insertText(tooLong);
    await bob.keyboard.press('Enter');
    await bob.locator('#wall-notice', { hasText: '200' }).waitFor();
    expect(await bob.getByLabel('Note').inputValue()).toBe(tooLong);

    // The edits of another user move a cursor along with its letter.
    await write(bob, '> ', 'Home');
    await expectText([ada], '> <b> sea');
    await ada.keyboard.type('l');
    await expectText([ada, bob], '> <b> seal');

    await Promise.all([ada, bob].map(saved));
    await rooms.client.machine('document').remove('lobby');
    await expectText([ada, bob], '');
    await write(bob, 'new');
    await expectText([ada, bob], 'new');
  },
);
