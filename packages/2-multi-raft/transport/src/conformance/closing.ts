import { bytesOf, check, checkEqual, checkRejects, textOf, within } from './check.js';
import { ask, checkAlive, dial, listen, openPair, type Side, TestHandshake } from './pair.js';
import type { SuiteTest } from './suite.js';

export function closingTests(test: SuiteTest): void {
  test('close is graceful: queued frames arrive, then both sides learn who closed', async (under) => {
    const pair = await openPair(under);
    for (let i = 0; i < 500; i++) pair.dialled.connection.sendFrame(bytesOf(`${i}`));
    await within(under.runtime, pair.dialled.connection.close(), 'close');
    checkEqual((await pair.accepted.events.ends.first('the end')).by, 'remote', 'by, on the other side');
    checkEqual((await pair.dialled.events.ends.first('the end')).by, 'local', 'by, on this side');
    checkEqual(
      pair.accepted.events.arrived.items.map(textOf),
      Array.from({ length: 500 }, (_, i) => `${i}`),
      'frames',
    );
    await within(under.runtime, pair.dialled.connection.close(), 'a second close');
  });

  test('the accepting side can close as well', async (under) => {
    const pair = await openPair(under);
    pair.accepted.connection.sendFrame(bytesOf('last'));
    await within(under.runtime, pair.accepted.connection.close(), 'close');
    checkEqual((await pair.dialled.events.ends.first('the end')).by, 'remote', 'by, on the dialling side');
    checkEqual(pair.dialled.events.arrived.items.map(textOf), ['last'], 'frames');
  });

  test('close fails pending requests and streams', async (under) => {
    const pair = await openPair(under);
    pair.accepted.events.answer = () => new Promise(() => {});
    const reply = pair.dialled.connection.request(bytesOf('wait'));
    const outgoing = await pair.dialled.connection.openStream(bytesOf('h'));
    const answered = outgoing.finish();
    await pair.accepted.events.requests.first('a request');
    const closing = pair.dialled.connection.close();
    await checkRejects(reply, 'ConnectionClosed', 'the request');
    await checkRejects(answered, 'ConnectionClosed', 'the stream');
    await within(under.runtime, closing, 'close');
  });

  test('destroy breaks the connection immediately, and the other side sees that', async (under) => {
    const pair = await openPair(under);
    const why = new Error('enough');
    pair.dialled.connection.destroy(why);
    const here = await pair.dialled.events.ends.first('the end');
    checkEqual(here.by, 'broken', 'by, on this side');
    check(here.error === why, 'this side is told its own error');
    checkEqual((await pair.accepted.events.ends.first('the end')).by, 'broken', 'by, on the other side');
    pair.dialled.connection.destroy(new Error('again'));
    await within(under.runtime, pair.dialled.connection.close(), 'close after destroy');
    checkEqual(pair.dialled.events.ends.items.length, 1, 'ends');
  });

  test('a callback that throws ends only its own connection', async (under) => {
    const pair = await openPair(under);
    const other = await dial(under, pair.listener.address);
    pair.accepted.events.frames = (): void => {
      throw new Error('a bug');
    };
    pair.dialled.connection.sendFrame(bytesOf('x'));
    checkEqual((await pair.dialled.events.ends.first('the end')).by, 'broken', 'by');
    await checkAlive(other);
  });

  test('closing a listener closes its connections and frees its address', async (under) => {
    const pair = await openPair(under);
    await within(under.runtime, pair.listener.close(), 'closing the listener');
    // Immediately: a dial to a free port may take seconds, and meanwhile the system could give the port to another
    // process.
    const again = await under.listener.listen(pair.listener.address, {
      handshake: new TestHandshake('again'),
      accept: (connection) => connection.destroy(new Error('not needed')),
    });
    checkEqual(again.address, pair.listener.address, 'the address');
    checkEqual((await pair.dialled.events.ends.first('the end')).by, 'remote', 'by');
    await within(under.runtime, again.close(), 'closing the second listener');
    await within(under.runtime, pair.listener.close(), 'a second close');
    await checkRejects(dial(under, pair.listener.address), 'Unreachable', 'a dial');
  });

  test('closing a transport closes its listeners and connections, and aborts its dials', async (under) => {
    const pair = await openPair(under);
    const second = await dial(under, pair.listener.address);
    const dialling = checkRejects(dial(under, pair.listener.address), 'Shutdown', 'a dial in progress');
    await within(under.runtime, under.dialler.close(), 'closing the dialler');
    await within(under.runtime, dialling, 'the dial');
    for (const side of [pair.dialled, second]) checkEqual((await side.events.ends.first('the end')).by, 'local', 'by');
    checkEqual((await pair.accepted.events.ends.first('the end')).by, 'remote', 'by');
    await checkRejects(dial(under, pair.listener.address), 'Shutdown', 'a late dial');
    await within(under.runtime, under.listener.close(), 'closing the listening transport');
    await checkRejects(
      under.listener.listen(under.address, { handshake: new TestHandshake('x'), accept: () => {} }),
      'Shutdown',
      'a late listener',
    );
    await within(under.runtime, under.listener.close(), 'a second close');
  });

  test('many connections work and end independently', async (under) => {
    const { listener, accepted } = await listen(under);
    const sides: Side[] = [];
    // In groups, since this suite does not test how fast handshakes are.
    while (sides.length < 100) {
      sides.push(...(await Promise.all(Array.from({ length: 10 }, () => dial(under, listener.address)))));
    }
    const replies = await Promise.all(sides.map((side, i) => ask(side, `${i}`)));
    checkEqual(
      replies,
      Array.from({ length: 100 }, (_, i) => `${i}`),
      'replies',
    );
    for (const side of sides.slice(0, 50)) side.connection.destroy(new Error('enough'));
    for (const side of sides.slice(50)) {
      await checkAlive(side);
    }
    checkEqual(accepted.items.length, 100, 'connections at the listener');
  });
}
