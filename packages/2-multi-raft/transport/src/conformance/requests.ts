import { bytesOf, check, checkEqual, checkPattern, checkRejects, patternBytes, textOf, within } from './check.js';
import { checkAlive, type Pair, roundTrips } from './pair.js';
import type { SuiteTest } from './suite.js';

/** The lane of requests. */
export function requestTests(test: SuiteTest<Pair>): void {
  test('each request gets its own reply, in any order of answers', async (pair) => {
    const answers: { readonly body: Uint8Array; readonly resolve: (reply: Uint8Array) => void }[] = [];
    pair.accepted.events.answer = (body) => new Promise((resolve) => answers.push({ body, resolve }));
    const replies = Array.from({ length: 200 }, (_, i) => pair.dialled.connection.request(bytesOf(`ask ${i}`)));
    await pair.accepted.events.requests.atLeast(200, 'requests');
    for (const { body, resolve } of answers.toReversed()) resolve(bytesOf(`reply to ${textOf(body)}`));
    for (const [i, reply] of replies.entries()) {
      checkEqual(textOf(await within(pair.runtime, reply, 'a reply')), `reply to ask ${i}`, `reply ${i}`);
    }
  });

  test(
    'bodies and replies of any size up to the limit arrive complete, including empty ones',
    { frameBytesMax: 1_000_000 },
    async (pair) => {
      const sizes = [0, 1, 65_536, 262_145, 1_000_000];
      const replies = await Promise.all(
        sizes.map((size, seed) =>
          within(pair.runtime, pair.dialled.connection.request(patternBytes(size, seed)), 'a reply'),
        ),
      );
      for (const [seed, reply] of replies.entries()) checkPattern(reply, sizes[seed] ?? 0, seed, `reply ${seed}`);
    },
  );

  test('a body above the limit is refused with a definite outcome', { frameBytesMax: 1000 }, async (pair) => {
    const error = await checkRejects(pair.dialled.connection.request(new Uint8Array(1001)), 'LimitExceeded', 'a body');
    checkEqual(error.outcome, 'definite', 'outcome');
    checkEqual((await pair.dialled.connection.request(new Uint8Array(1000))).length, 1000, 'the next reply');
    checkEqual(pair.accepted.events.requests.items.length, 1, 'requests that arrived');
  });

  test(
    'a reply above the limit fails only its request, with an unknown outcome',
    { frameBytesMax: 1000 },
    async (pair) => {
      pair.accepted.events.answer = (body) => Promise.resolve(new Uint8Array(textOf(body) === 'long' ? 1001 : 3));
      const error = await checkRejects(pair.dialled.connection.request(bytesOf('long')), 'LimitExceeded', 'a reply');
      checkEqual(error.outcome, 'unknown', 'outcome');
      checkEqual((await pair.dialled.connection.request(bytesOf('short'))).length, 3, 'the next reply');
    },
  );

  test('a handler that rejects or throws does not close the connection: the requester gets Internal, without details', async (pair) => {
    pair.accepted.events.answer = (body) => {
      if (textOf(body) === 'reject') return Promise.reject(new Error('secret'));
      if (textOf(body) === 'throw') throw new Error('secret');
      return Promise.resolve(body);
    };
    for (const body of ['reject', 'throw']) {
      const error = await checkRejects(pair.dialled.connection.request(bytesOf(body)), 'Internal', body);
      check(!error.message.includes('secret'), `the message reveals details: ${error.message}`);
    }
    await checkAlive(pair.dialled);
  });

  test(
    'too many requests in flight are Overloaded with a definite outcome, until there is room again',
    { requestsInFlightMax: 5 },
    async (pair) => {
      const gate = Promise.withResolvers<void>();
      pair.accepted.events.answer = (body) => gate.promise.then(() => body);
      const replies = Array.from({ length: 5 }, (_, i) => pair.dialled.connection.request(bytesOf(`${i}`)));
      const error = await checkRejects(
        pair.dialled.connection.request(bytesOf('6th')),
        'Overloaded',
        'a sixth request',
      );
      checkEqual(error.outcome, 'definite', 'outcome');
      gate.resolve();
      checkEqual((await Promise.all(replies)).map(textOf), ['0', '1', '2', '3', '4'], 'replies');
      await checkAlive(pair.dialled);
    },
  );

  test('an aborted request rejects immediately, and its handler is notified', async (pair) => {
    pair.accepted.events.answer = (body) => (textOf(body) === 'wait' ? new Promise(() => {}) : Promise.resolve(body));
    const controller = new AbortController();
    const reply = pair.dialled.connection.request(bytesOf('wait'), { signal: controller.signal });
    const { signal } = await pair.accepted.events.requests.first('a request');
    const told = new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
    controller.abort(new Error('enough'));
    await checkRejects(reply, 'Aborted', 'the request');
    await within(pair.runtime, told, 'the abort of the handler');
    await checkAlive(pair.dialled);
  });

  test('a request that is aborted before it is sent never arrives and has a definite outcome', async (pair) => {
    const early = await checkRejects(
      pair.dialled.connection.request(bytesOf('never'), { signal: AbortSignal.abort() }),
      'Aborted',
      'an aborted signal',
    );
    checkEqual(early.outcome, 'definite', 'outcome');
    const controller = new AbortController();
    const queued = pair.dialled.connection.request(bytesOf('never'), { signal: controller.signal });
    controller.abort();
    checkEqual((await checkRejects(queued, 'Aborted', 'a queued request')).outcome, 'definite', 'outcome');
    await roundTrips(pair, 1);
    checkEqual(
      pair.accepted.events.requests.items.map(({ body }) => textOf(body)),
      ['trip 0'],
      'what arrived',
    );
  });

  test('aborted requests free their slots', { requestsInFlightMax: 4 }, async (pair) => {
    pair.accepted.events.answer = (body) => (textOf(body) === 'wait' ? new Promise(() => {}) : Promise.resolve(body));
    for (let round = 0; round < 5; round++) {
      const controller = new AbortController();
      const replies = Array.from({ length: 3 }, () =>
        pair.dialled.connection.request(bytesOf('wait'), { signal: controller.signal }),
      );
      await pair.accepted.events.requests.atLeast(round * 4 + 3, 'requests');
      controller.abort();
      for (const reply of replies) await checkRejects(reply, 'Aborted', 'the request');
      await checkAlive(pair.dialled);
    }
  });

  test('a request that is aborted before it is sent takes no slot', { requestsInFlightMax: 2 }, async (pair) => {
    for (let round = 0; round < 3; round++) {
      const controller = new AbortController();
      const queued = [1, 2].map(() => pair.dialled.connection.request(bytesOf('x'), { signal: controller.signal }));
      controller.abort();
      for (const reply of queued) await checkRejects(reply, 'Aborted', 'the request');
    }
    await roundTrips(pair, 1);
  });

  test('a broken connection fails pending requests with ConnectionClosed, and their handlers are notified', async (pair) => {
    pair.accepted.events.answer = () => new Promise(() => {});
    const reply = pair.dialled.connection.request(bytesOf('wait'));
    const { signal } = await pair.accepted.events.requests.first('a request');
    const told = new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
    pair.dialled.connection.destroy(new Error('break'));
    checkEqual((await checkRejects(reply, 'ConnectionClosed', 'the request')).outcome, 'unknown', 'outcome');
    await within(pair.runtime, told, 'the abort of the handler');
    const late = await checkRejects(
      pair.dialled.connection.request(bytesOf('x')),
      'ConnectionClosed',
      'a late request',
    );
    checkEqual(late.outcome, 'definite', 'outcome');
  });

  test('a request that was not sent before the connection ended has a definite outcome', async (pair) => {
    const reply = pair.dialled.connection.request(bytesOf('unsent'));
    pair.dialled.connection.destroy(new Error('break'));
    checkEqual((await checkRejects(reply, 'ConnectionClosed', 'the request')).outcome, 'definite', 'outcome');
  });
}
