import { coded, encodeText, patternBytes, readText } from './bytes.js';
import { ask, check, checkEqual, checkRejects, command, progressOf, rejection, within } from './check.js';
import type { QuicSession } from '../session.js';
import type { SuiteTest } from './suite.js';

/** The largest application code. */
const LARGEST = 0xffff_ffff;

/** Each side can abort each direction of a stream, and the other side gets the code. */
export function abortTests(test: SuiteTest): void {
  for (const code of [0, 7, LARGEST]) {
    test(`an abort reaches the peer's reader with code ${code}`, async (session) => {
      const { writer } = await command(session, { do: 'watch', tag: 'watched' });
      await writeUntilRead(session, writer, 'watched');
      await within(writer.abort(coded(code)), 'the abort');
      const { end } = await progressOf(session, 'watched', 'outcome');
      checkEqual(end, { code: 'StreamReset', streamErrorCode: code }, 'what the peer read');
    });

    test(`a cancel reaches the peer's writer with code ${code}`, async (session) => {
      const { readable } = await command(session, { do: 'fill', tag: 'filled', bytes: 50_000_000, seed: 1 });
      const reader = readable.getReader();
      await within(reader.read(), 'the first bytes');
      await within(reader.cancel(coded(code)), 'the cancel');
      const { end } = await progressOf(session, 'filled', 'outcome');
      checkEqual(end, { code: 'StreamStopped', streamErrorCode: code }, 'how the write of the peer ended');
    });

    test(`the peer's abort reaches this reader with code ${code}`, async (session) => {
      const { readable } = await command(session, { do: 'abort', code });
      await checkRejects(readText(readable), 'StreamReset', 'the read', code);
    });

    test(`the peer's cancel reaches this writer with code ${code}`, async (session) => {
      const { writer } = await command(session, { do: 'cancel', code });
      await checkRejects(writeUntilFailure(writer), 'StreamStopped', 'the writes', code);
      await checkRejects(writer.closed, 'StreamStopped', 'closed', code);
    });
  }

  test('a reason that carries no code aborts with 0', async (session) => {
    const { writer } = await command(session, { do: 'watch', tag: 'watched' });
    await writeUntilRead(session, writer, 'watched');
    await within(writer.abort(new TypeError('of my own')), 'the abort');
    const { end } = await progressOf(session, 'watched', 'outcome');
    checkEqual(end, { code: 'StreamReset', streamErrorCode: 0 }, 'what the peer read');
  });

  test('an abort arrives although the peer reads nothing', { streamWindowBytes: 65_536 }, async (session) => {
    const { writer } = await command(session, { do: 'hold', tag: 'deaf' });
    const writes = writer.write(patternBytes(10_000_000, 1));
    writes.catch(() => undefined); // checked below
    await within(writer.abort(coded(5)), 'the abort of a blocked write');
    await rejection(writes, 'the write');
    // The stream has ended on both sides, so its slot is free. Opening more streams than there are slots shows that.
    await ask(session, { do: 'release', tag: 'deaf' });
  });

  test('aborting one direction does not affect the other', async (session) => {
    const { readable, writer } = await command(session, { do: 'fill', tag: 'filled', bytes: 300_000, seed: 2 });
    while ((await progressOf(session, 'filled', 'progress')).bytes === 0); // an abort may overtake the command
    await within(writer.abort(coded(3)), 'the abort');
    const { byteLength } = await within(new Response(readable).arrayBuffer(), 'the other direction');
    checkEqual(byteLength, 300_000, 'bytes');
  });

  test('cancelling one direction does not affect the other', async (session) => {
    const { readable, writer } = await command(session, { do: 'watch', tag: 'watched' });
    await within(readable.cancel(coded(3)), 'the cancel');
    await within(writer.write(patternBytes(300_000, 2)), 'a write');
    await within(writer.close(), 'the end');
    const { bytes, end } = await progressOf(session, 'watched', 'outcome');
    checkEqual([bytes, end], [300_000, 'well'], 'what the peer read');
  });

  test(
    'aborted and cancelled streams make room for others',
    { maxIncomingBidirectionalStreams: 8 },
    async (session) => {
      for (let at = 0; at < 40; at++) {
        const { readable, writer } = await command(session, { do: 'echo' });
        if (at % 3 === 0) await Promise.all([writer.abort(coded(at)), readable.cancel(coded(at))]);
        else if (at % 3 === 1) await Promise.all([readable.cancel(coded(at)), writer.close().catch(() => undefined)]);
        else await Promise.all([writer.abort(coded(at)), readText(readable).catch(() => undefined)]);
      }
      checkEqual(await ask(session, { do: 'sum' }), '0 bytes 811c9dc5', 'a stream after them');
    },
  );

  test('a stream that is cancelled immediately still ends', async (session) => {
    const { readable, writable } = await session.createBidirectionalStream();
    await within(Promise.all([readable.cancel(), writable.close()]), 'the end of a stream that was never used');
    checkEqual(await ask(session, { do: 'sum' }), '0 bytes 811c9dc5', 'a stream after it');
  });
}

/** Writes until the peer has read something, since an abort may overtake earlier data. */
async function writeUntilRead(
  session: QuicSession,
  writer: WritableStreamDefaultWriter<Uint8Array>,
  tag: string,
): Promise<void> {
  await writer.write(encodeText('some'));
  while ((await progressOf(session, tag, 'progress')).bytes === 0);
}

async function writeUntilFailure(writer: WritableStreamDefaultWriter<Uint8Array>): Promise<never> {
  for (let at = 0; at < 100_000; at++) await writer.write(patternBytes(1_000, 0));
  check(false, 'writes went on after the peer had cancelled');
}
