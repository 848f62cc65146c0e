import { FlotillaError } from '@flotilla/errors';
import type { TenantQueue } from '@flotilla/machine/internal';
import type { Steps } from '@flotilla/machine-format/internal';
import { expect, test } from 'vitest';
import { type InTurn, MessageBatches } from './message-batches.js';

type Run = TenantQueue['deliver'];
const WAIT = { for: 'code', reason: 'the command is missing' } as const;

function* passes(): Steps {}

/** A sender's messages are named by letters. `entries` gets the messages of each run. */
function tenantThat(run: (ids: string[], beforeLog: () => Steps) => ReturnType<Run>) {
  const [batches, entries] = [new MessageBatches(), [] as string[]];
  const inTurn: InTurn = (work) =>
    void Promise.resolve().then(() =>
      work((messages, beforeLog) => {
        const ids = messages.map(({ item }) => item.id);
        entries.push(ids.join(''));
        return run(ids, beforeLog);
      }),
    );
  const deliver = (ids: string, bytes = 0, beforeLog = passes) => {
    const messages = ids.split('').map((id) => ({ item: { id }, call: { args: new Uint8Array(bytes) } }));
    return batches.deliver('tenant', inTurn, messages as unknown as Parameters<Run>[0], beforeLog);
  };
  return { deliver, entries };
}

const ran = async (count: number, wait?: typeof WAIT) => ({
  refusals: Array.from({ length: count }, () => undefined),
  thrown: new Map(),
  wait,
});

test('senders share an entry, up to 64 messages or 32 KiB', async () => {
  const { deliver, entries } = tenantThat((ids) => ran(ids.length));
  await Promise.all([
    deliver('a'.repeat(60)),
    deliver('bbbb'),
    deliver('c', 20_000),
    deliver('d', 40_000),
    deliver('e'),
  ]);
  expect(entries.map(({ length }) => length)).toEqual([64, 1, 1, 1]);
});

test('only the sender whose message waits is told so, and the later senders get the next entry', async () => {
  const { deliver, entries } = tenantThat((ids) => (ids.includes('x') ? ran(ids.indexOf('x'), WAIT) : ran(ids.length)));
  const runs = await Promise.all(['a', 'bx', 'c', 'xd', 'e'].map((ids) => deliver(ids)));
  expect(runs.map(({ refusals, wait }) => [refusals.length, wait === WAIT])).toEqual([
    [1, false],
    [1, true],
    [1, false],
    [0, true],
    [1, false],
  ]);
  expect(entries).toEqual(['abxcxde', 'cxde', 'e']);
});

test('a sender of which no message has run stays in the queue', async () => {
  const { deliver, entries } = tenantThat(() => ran(1));
  await Promise.all([deliver('a'), deliver('b')]);
  expect(entries).toEqual(['ab', 'b']);
});

test('a failed entry fails all its senders, which then go one by one', async () => {
  const { deliver, entries } = tenantThat((ids) =>
    ids.includes('x') ? Promise.reject(new Error('x')) : ran(ids.length),
  );
  const attempt = async () => (await Promise.allSettled([deliver('a'), deliver('x')])).map(({ status }) => status);
  expect([await attempt(), await attempt()]).toEqual([
    ['rejected', 'rejected'],
    ['fulfilled', 'rejected'],
  ]);
  expect(entries).toEqual(['ax', 'a', 'x']);
});

test.for(['NotLeader', 'ProposalOutcomeUnknown'] as const)('senders still share an entry after %s', async (code) => {
  const { deliver, entries } = tenantThat(() => Promise.reject(new FlotillaError(code, { message: '' } as never)));
  for (let attempt = 0; attempt < 2; attempt++) await Promise.allSettled([deliver('a'), deliver('b')]);
  expect(entries).toEqual(['ab', 'ab']);
});

test('an election during the check of one sender has the others checked again', async () => {
  let term = 2;
  const seen = { a: 2, b: 1 };
  const checkOf = (sender: 'a' | 'b') =>
    function* (): Steps {
      while (seen[sender] !== term) yield Promise.resolve().then(() => void (seen[sender] = term = 3));
    };
  const { deliver } = tenantThat(async (ids, beforeLog) => {
    for (const step of beforeLog()) await step;
    return await ran(ids.length);
  });
  await Promise.all([deliver('a', 0, checkOf('a')), deliver('b', 0, checkOf('b'))]);
  expect(seen).toEqual({ a: 3, b: 3 });
});
