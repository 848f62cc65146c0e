import { encodeText, patternBytes } from './bytes.js';
import { ask, check, checkEqual, sleep, within } from './check.js';
import type { SuiteTest } from './suite.js';

/** Datagrams work in both directions and arrive complete or not at all. */
export function datagramTests(test: SuiteTest): void {
  test('a datagram comes back', async (session) => {
    const reader = session.datagrams.readable.getReader();
    const writer = session.datagrams.writable.getWriter();
    using _sending = keepSending(() => writer.write(encodeText('echo me')));
    const { value } = await within(reader.read(), 'the echo of a datagram');
    checkEqual(new TextDecoder().decode(value), 'echo me', 'the datagram');
  });

  test('a long datagram fits, and one that is too long is dropped without harm', async (session) => {
    const { maxDatagramSize } = session.datagrams;
    check(maxDatagramSize >= 1_000 && maxDatagramSize < 65_536, `maxDatagramSize is ${maxDatagramSize}`);
    const reader = session.datagrams.readable.getReader();
    const writer = session.datagrams.writable.getWriter();
    // The maximum may increase while the path is probed, but data larger than a UDP packet never fits.
    using _sending = keepSending(() =>
      Promise.all([writer.write(patternBytes(70_000, 1)), writer.write(patternBytes(1_000, 2))]),
    );
    const { value } = await within(reader.read(), 'the echo of a long datagram');
    checkEqual([...(value ?? [])], [...patternBytes(1_000, 2)], 'its bytes');
  });

  test('the oldest unread datagrams are dropped', { incomingDatagrams: 4 }, async (session) => {
    const reader = session.datagrams.readable.getReader();
    checkEqual(session.datagrams.incomingHighWaterMark, 4, 'incomingHighWaterMark');
    const seen: number[] = [];
    // Repeat until some have arrived, since all of them may be lost.
    while (seen.length === 0) {
      await ask(session, { do: 'send-datagrams', count: 40 });
      // After another round trip, each has arrived or is lost.
      await ask(session, { do: 'sum' });
      for (;;) {
        const next = await Promise.race([reader.read(), sleep(200)]);
        if (next === undefined || next.done) break;
        seen.push(numberOf(next.value));
      }
      if (seen.length === 0) return; // the read that waits would take the next
    }
    // Four, plus those that took longer than the round trip.
    check(seen.length < 20, `${seen.length} datagrams were kept`);
    check(Math.max(...seen) >= 20, `only the oldest were kept: ${seen.join(' ')}`);
  });

  test('every writable for datagrams can send', async (session) => {
    const reader = session.datagrams.readable.getReader();
    const first = session.datagrams.createWritable().getWriter();
    const second = session.datagrams.createWritable().getWriter();
    using _sending = keepSending(() =>
      Promise.all([first.write(encodeText('first')), second.write(encodeText('second'))]),
    );
    const heard = new Set<string>();
    while (heard.size < 2) {
      const { value } = await within(reader.read(), 'the echoes');
      heard.add(new TextDecoder().decode(value));
    }
    checkEqual([...heard].toSorted(), ['first', 'second'], 'what came back');
    await within(first.close(), 'the end of one of them');
  });
}

function numberOf(datagram: Uint8Array): number {
  return Number(/^datagram (\d+)$/u.exec(new TextDecoder().decode(datagram))?.[1] ?? -1);
}

/** Datagrams can be lost, so they are sent again until the result is disposed of. A failed write shows as no echo. */
function keepSending(send: () => Promise<unknown>): Disposable {
  const timer = setInterval(() => void send().catch(() => undefined), 20);
  return { [Symbol.dispose]: () => clearInterval(timer) };
}
