import { concat, utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { encodeSessionEnvelope, type SessionCommand, type SessionEnvelope } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import type { Command, StateMachine } from '../state-machine.js';
import { encodeJointEnvelope } from './joint-envelope.js';
import { encodeResultErasure } from './result-erasure.js';
import { decodeSessionResult } from './session-result.js';
import { KeyedSessionLayer } from './keyed-session-layer.js';
import type { SessionLimits } from './session-table.js';
import * as fc from 'fast-check';

type Sessions = KeyedSessionLayer<Counter>;

/** Counts: each command adds one; its result is the text and the count. */
class Counter implements StateMachine {
  count = 0;
  readonly applied: string[] = [];
  readonly batches: number[] = [];
  ballast = 0;

  apply(commands: readonly Command[]): readonly Uint8Array[] {
    this.batches.push(commands.length);
    return commands.map(({ data }) => {
      this.count++;
      this.applied.push(utf8Decode(data));
      return utf8Encode(`${utf8Decode(data)}=${this.count}${'.'.repeat(this.ballast)}`);
    });
  }

  snapshot() {
    const bytes = utf8Encode(JSON.stringify({ count: this.count, applied: this.applied }));
    return {
      async *read() {
        yield bytes.subarray(0, 5);
        yield bytes.subarray(5);
      },
      release: () => undefined,
    };
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const pieces: Uint8Array[] = [];
    for await (const chunk of chunks) pieces.push(chunk);
    const state = JSON.parse(utf8Decode(concat(pieces))) as { count: number; applied: string[] };
    this.count = state.count;
    this.applied.splice(0, Infinity, ...state.applied);
  }
}

function clientId(n: number): Uint8Array {
  return new Uint8Array(16).fill(n);
}

function command(client: number, sequence: number, text: string, acknowledged = 0, vshard = 7): SessionEnvelope {
  return { kind: 'command', clientId: clientId(client), sequence, acknowledged, vshard, command: utf8Encode(text) };
}

function register(client: number, vshard = 7): SessionEnvelope {
  return { kind: 'register', clientId: clientId(client), vshard, ttlMs: 1_000 };
}

class Log {
  readonly machine: Sessions;
  readonly inner = new Counter();
  index = 0;

  constructor(limits: Partial<SessionLimits> = {}) {
    this.machine = new KeyedSessionLayer(this.inner, limits);
  }

  apply(...envelopes: SessionEnvelope[]): string[] {
    const results = this.machine.apply(
      envelopes.map((envelope) => ({ index: ++this.index, term: 1, data: encodeSessionEnvelope(envelope) })),
    );
    return results.map(shown);
  }
}

function shown(result: Uint8Array): string {
  try {
    return utf8Decode(decodeSessionResult(result));
  } catch (error) {
    return (error as { code: string }).code;
  }
}

async function copyOf(machine: Sessions, limits: Partial<SessionLimits> = {}): Promise<Sessions> {
  const pinned = machine.snapshot();
  const pieces: Uint8Array[] = [];
  for await (const piece of pinned.read()) pieces.push(piece);
  pinned.release();
  const copy = new KeyedSessionLayer(new Counter(), limits);
  const bytes = concat(pieces);
  await copy.restore(
    (async function* () {
      for (let at = 0; at < bytes.length; at += 3) yield bytes.subarray(at, at + 3);
    })(),
  );
  return copy;
}

describe('exactly once (thesis, section 6.3)', () => {
  test('a retry gives the stored result and is not applied again', () => {
    const log = new Log();
    expect(log.apply(register(1), command(1, 1, 'a'), command(1, 2, 'b'))).toEqual(['', 'a=1', 'b=2']);
    expect(log.apply(command(1, 1, 'a'), command(1, 2, 'b'))).toEqual(['a=1', 'b=2']);
    expect(log.inner.applied).toEqual(['a', 'b']);
  });

  test('an erased result is refused, and its session goes on, also with a lower sequence', () => {
    const log = new Log();
    log.apply(register(1), command(1, 2, 'secret'), command(1, 3, 'later'));
    const data = encodeResultErasure([1, 9].map((each) => ({ clientId: clientId(each), vshard: 7, sequence: 2 })));
    expect(log.machine.refusal(data)).toBeUndefined();
    log.machine.apply([{ index: ++log.index, term: 1, data }]);
    const again = log.apply(command(1, 2, 'secret'), command(1, 3, 'later'), command(1, 1, 'late'));
    expect(again).toEqual(['SessionExpired', 'later=2', 'late=3']);
    expect(log.apply(command(1, 4, 'next', 3))).toEqual(['next=4']);
  });

  test('a retry in the same batch as its first attempt is applied once', () => {
    const log = new Log();
    expect(log.apply(register(1), command(1, 1, 'a'), command(1, 1, 'a'), command(1, 1, 'a'))).toEqual([
      '',
      'a=1',
      'a=1',
      'a=1',
    ]);
    expect(log.inner.applied).toEqual(['a']);
  });

  test('sequences arrive in any order, each is applied once', () => {
    const log = new Log();
    expect(log.apply(register(1), command(1, 3, 'c'), command(1, 1, 'a'), command(1, 2, 'b'))).toEqual([
      '',
      'c=1',
      'a=2',
      'b=3',
    ]);
    expect(log.apply(command(1, 1, 'a'), command(1, 3, 'c'))).toEqual(['a=2', 'c=1']);
  });

  test('an acknowledged result is dropped, and its retry gets SessionExpired without being applied', () => {
    const log = new Log();
    log.apply(register(1), command(1, 1, 'a'), command(1, 2, 'b'), command(1, 3, 'c', 2));
    expect(log.apply(command(1, 1, 'a'), command(1, 2, 'b'), command(1, 3, 'c'))).toEqual([
      'SessionExpired',
      'SessionExpired',
      'c=3',
    ]);
    expect(log.inner.count).toBe(3);
  });

  test('a command without a session gets a definite SessionExpired, and is not applied', () => {
    const log = new Log();
    const [result] = log.machine.apply([{ index: 1, term: 1, data: encodeSessionEnvelope(command(9, 1, 'x')) }]);
    expect(() => decodeSessionResult(result as Uint8Array)).toThrow(
      expect.objectContaining({ code: 'SessionExpired', outcome: 'definite' }),
    );
    expect(log.inner.count).toBe(0);
  });

  test('registering twice keeps the session, and each vShard has its own', () => {
    const log = new Log();
    log.apply(register(1), command(1, 1, 'a'), register(1), register(1, 8));
    expect(log.apply(command(1, 1, 'a'), command(1, 1, 'other', 0, 8))).toEqual(['a=1', 'other=2']);
  });

  test('a bare command is applied each time', () => {
    const log = new Log();
    const bare: SessionEnvelope = { kind: 'bare', command: utf8Encode('n') };
    expect(log.apply(bare, bare)).toEqual(['n=1', 'n=2']);
    expect(log.inner.batches).toEqual([2]);
  });

  test('consecutive commands reach the wrapped machine in one call', () => {
    const log = new Log();
    log.apply(
      register(1),
      command(1, 1, 'a'),
      command(1, 1, 'a'),
      command(1, 2, 'b'),
      command(9, 1, 'x'),
      command(1, 3, 'c'),
    );
    expect(log.inner.batches).toEqual([3]);
  });
});

describe('expiry is decided by the log', () => {
  test('a session that was used after its expiry was proposed is kept', () => {
    const log = new Log();
    log.apply(register(1), command(1, 1, 'a'));
    const sessions = [{ clientId: clientId(1), vshard: 7, sequence: 1 }];
    log.apply(command(1, 2, 'b'), { kind: 'expire', sessions });
    expect(log.apply(command(1, 3, 'c'))).toEqual(['c=3']);
    log.apply({ kind: 'expire', sessions: [{ clientId: clientId(1), vshard: 7, sequence: 3 }] });
    expect(log.apply(command(1, 4, 'd'), command(1, 3, 'c'))).toEqual(['SessionExpired', 'SessionExpired']);
    expect(log.inner.count).toBe(3);
  });

  test('the least recently used session is evicted at the limit', () => {
    const log = new Log({ sessionsMax: 2 });
    log.apply(register(1), register(2), command(1, 1, 'a'), register(3));
    expect(log.apply(command(2, 1, 'x'), command(1, 2, 'b'), command(3, 1, 'c'))).toEqual([
      'SessionExpired',
      'b=2',
      'c=3',
    ]);
  });

  test('results beyond the limit are evicted, oldest first', () => {
    const log = new Log({ resultsPerSessionMax: 2 });
    log.apply(register(1), command(1, 1, 'a'), command(1, 2, 'b'), command(1, 3, 'c'));
    expect(log.apply(command(1, 1, 'a'), command(1, 2, 'b'), command(1, 3, 'c'))).toEqual([
      'SessionExpired',
      'b=2',
      'c=3',
    ]);
  });

  test('bytes of results stay bounded', () => {
    const log = new Log({ sessionBytesMax: 1_000, bytesMax: 3_000 });
    log.inner.ballast = 100;
    for (let client = 1; client <= 5; client++) log.apply(register(client));
    for (let sequence = 1; sequence <= 200; sequence++) log.apply(command(1 + (sequence % 5), sequence, 'x'));
    expect(log.machine.sessions.bytes).toBeLessThan(3_000 + 64 * 110);
    expect(log.machine.sessions.size).toBeGreaterThan(0);
  });
});

describe('snapshots', () => {
  test('sessions, results and their order of use survive a snapshot', async () => {
    const limits = { sessionsMax: 2 };
    const log = new Log(limits);
    log.apply(register(1), command(1, 1, 'a'), register(2), command(2, 5, 'e'), command(1, 2, 'b', 1));
    const copy = await copyOf(log.machine, limits);
    const again = (envelope: SessionEnvelope): string =>
      copy.apply([{ index: 50, term: 1, data: encodeSessionEnvelope(envelope) }]).map(shown)[0] as string;
    expect(again(command(1, 2, 'b'))).toBe('b=3');
    expect(again(command(1, 1, 'a'))).toBe('SessionExpired');
    expect(again(register(3))).toBe('');
    expect(again(command(2, 6, 'x'))).toBe('SessionExpired');
    expect(again(command(3, 1, 'y'))).toBe('y=4');
  });

  test('later commands do not change a pinned snapshot', async () => {
    const log = new Log();
    log.apply(register(1), command(1, 1, 'a'));
    const pinned = log.machine.snapshot();
    log.apply(command(1, 2, 'b', 1), register(2));
    const pieces: Uint8Array[] = [];
    for await (const piece of pinned.read()) pieces.push(piece);
    const copy = new KeyedSessionLayer(new Counter());
    await copy.restore(
      (async function* () {
        yield concat(pieces);
      })(),
    );
    expect(copy.sessions.size).toBe(1);
    expect([...copy.sessions.all()].map(({ acknowledged, results }) => [acknowledged, [...results.keys()]])).toEqual([
      [0, [1]],
    ]);
  });

  test('damaged, foreign and newer snapshots are refused, and the state stays', async () => {
    const log = new Log();
    log.apply(register(1), command(1, 1, 'a'));
    const bytes = [new Uint8Array(3), new Uint8Array(40), new Uint8Array([0x66, 0x6c, 0x73, 9, ...new Uint8Array(12)])];
    const codes: string[] = [];
    for (const piece of bytes) {
      await log.machine
        .restore(
          (async function* () {
            yield piece;
          })(),
        )
        .catch((error: { code: string }) => codes.push(error.code));
    }
    expect(codes).toEqual(['MalformedFrame', 'MalformedFrame', 'IncompatibleVersion']);
    expect(log.apply(command(1, 1, 'a'))).toEqual(['a=1']);
  });
});

describe('invalid envelopes', () => {
  test('malformed bytes of a known format fail only their command; an unknown format stops the group', () => {
    const log = new Log();
    const results = log.machine.apply([
      { index: 1, term: 1, data: new Uint8Array([1, 2, 3]) },
      { index: 2, term: 1, data: encodeSessionEnvelope({ kind: 'bare', command: utf8Encode('n') }) },
    ]);
    expect(results.map(shown)).toEqual(['MalformedFrame', 'n=1']);
    expect(() => log.machine.apply([{ index: 3, term: 1, data: new Uint8Array([77]) }])).toThrow(/MalformedFrame/);
    expect(log.machine.refusal(new Uint8Array([77]))).toMatchObject({ code: 'MalformedFrame' });
    expect(log.machine.refusal(encodeSessionEnvelope(command(1, 1, 'a')))).toBeUndefined();
  });
});

test('the state does not depend on how the log is cut into batches, nor on snapshots in between', async () => {
  const envelope = fc.oneof(
    {
      weight: 8,
      arbitrary: fc
        .record({
          client: fc.integer({ min: 1, max: 4 }),
          sequence: fc.integer({ min: 1, max: 30 }),
          back: fc.integer({ min: 1, max: 9 }),
        })
        .map(({ client, sequence, back }) =>
          command(client, sequence, `${client}:${sequence}`, Math.max(0, sequence - back)),
        ),
    },
    { weight: 2, arbitrary: fc.integer({ min: 1, max: 4 }).map((client) => register(client)) },
    {
      weight: 1,
      arbitrary: fc
        .record({ client: fc.integer({ min: 1, max: 4 }), sequence: fc.integer({ min: 0, max: 30 }) })
        .map(({ client, sequence }): SessionEnvelope => ({
          kind: 'expire',
          sessions: [{ clientId: clientId(client), vshard: 7, sequence }],
        })),
    },
    { weight: 1, arbitrary: fc.constant<SessionEnvelope>({ kind: 'bare', command: utf8Encode('n') }) },
  );
  await fc.assert(
    fc.property(
      fc.array(envelope, { maxLength: 200 }),
      fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1 }),
      async (envelopes, cuts) => {
        const limits = { sessionsMax: 3, resultsPerSessionMax: 4, sessionBytesMax: 40, bytesMax: 60 };
        const commands = envelopes.map((one, at) => ({ index: at + 1, term: 1, data: encodeSessionEnvelope(one) }));
        const whole = new KeyedSessionLayer(new Counter(), limits);
        const results = whole.apply(commands);
        let cut = new KeyedSessionLayer(new Counter(), limits);
        const pieces: Uint8Array[] = [];
        for (let at = 0, k = 0; at < commands.length; k++) {
          const size = cuts[k % cuts.length] as number;
          pieces.push(...cut.apply(commands.slice(at, at + size)));
          at += size;
          if (k % 3 === 2) cut = await copyOf(cut, limits);
        }
        expect(pieces.map(shown)).toEqual(results.map(shown));
        expect((cut.inner as Counter).applied).toEqual((whole.inner as Counter).applied);
        const state = (machine: Sessions): unknown =>
          [...machine.sessions.all()].map(({ clientId: id, acknowledged, highest, results: kept }) => [
            id[0],
            acknowledged,
            highest,
            [...kept],
          ]);
        expect(state(cut)).toEqual(state(whole));
        const texts = (whole.inner as Counter).applied.filter((text) => text !== 'n');
        const registered = envelopes.filter(({ kind }) => kind === 'register').length;
        if (registered <= 1) expect(new Set(texts).size).toBe(texts.length);
      },
    ),
    { numRuns: 300 },
  );
});

describe('a joint envelope', () => {
  /** Its machine applies the command `yes`, and refuses any other. */
  function jointLog() {
    const log = new Log();
    log.inner.apply = (commands) =>
      commands.map(({ data }) => (utf8Decode(data) === 'yes' ? (log.inner.count++, new Uint8Array(0)) : data));
    log.apply(register(1), register(2));
    const joint = (text: string, ...requests: SessionEnvelope[]): boolean => {
      const data = encodeJointEnvelope({ requests: requests as SessionCommand[], command: utf8Encode(text) });
      return decodeSessionResult(log.machine.apply([{ index: ++log.index, term: 1, data }])[0]!).length === 0;
    };
    return { log, joint };
  }

  test('gives each request its result', () => {
    const { log, joint } = jointLog();
    expect(joint('yes', command(1, 1, 'first'), command(2, 1, 'second'))).toBe(true);
    expect([...log.apply(command(2, 1, 'yes'), command(1, 1, 'yes')), log.inner.count]).toEqual(['second', 'first', 1]);
  });

  test('changes nothing if one request is a repeat or has no session, or if the machine refuses', () => {
    const { log, joint } = jointLog();
    joint('yes', command(1, 1, 'first'));
    const fresh = command(2, 1, 'second');
    expect([
      joint('yes', fresh, command(1, 1, 'again')),
      joint('yes', fresh, command(3, 1, 'third')),
      joint('no', fresh),
    ]).toEqual([false, false, false]);
    expect([log.inner.count, joint('yes', fresh)]).toEqual([1, true]);
  });
});
