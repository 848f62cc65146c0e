// The formats of cluster level 4. Released bytes never change.
import { type Codec, decode as decodeBy, fromHex, toHex } from '@flotilla/bytes/internal';
import { isFlotillaError, malformed } from '@flotilla/errors/internal';
import { decodeBatch, encodeBatch, encodeWith, headKeyOf, NO_KEY } from '@flotilla/protocol/internal';
import {
  callOf,
  decodeHead,
  decodeReply,
  decodeTimer,
  decodeTrace,
  decodeValue,
  encodeHead,
  encodeReply,
  encodeTimer,
  encodeTrace,
  encodeValue,
  FAILURES_SUFFIX,
  keyWithSuffix,
  partSuffix,
  RECEIPT_PREFIX,
  REMOVAL,
  staleRun,
  TIMER_PREFIX,
  timerIdOf,
  TRACE_SUFFIX,
} from '@flotilla/machine-format/internal';
import { expect, test } from 'vitest';
import { Draft } from './draft/draft.js';
import { decodeEntry, encodeEntry } from './instance/change-entry.js';
import { ATTEMPT_STATUS, EFFECT_SLOTS, RECORD_ATTEMPT } from './outbox/effect-requests.js';
import { FETCH_MESSAGES, OFFER_MESSAGES } from './outbox/mail-requests.js';
import { Outgoing } from './outbox/outgoing.js';
import { decodeReceipt, encodeReceipt } from './outbox/receipt-format.js';
import { ALL_MACHINES } from './replica/code-exchange.js';
import * as fc from 'fast-check';

const byte = Uint8Array.of(9);
const head = {
  id: 1,
  version: 2,
  timeMs: 3,
  size: 4,
  saveId: 5,
  parts: 6,
  partBytes: 7,
  timers: 8,
  timersSet: 10,
  inline: byte,
};
const entry = {
  baseId: 1,
  staged: [partSuffix(36, 0)],
  keepOnly: 'k',
  deletes: ['d'],
  removesInstance: true,
  puts: [{ suffix: '', value: byte }],
  reply: byte,
};
const batch = {
  version: 2,
  isExact: true,
  question: 'state',
  caller: 'c',
  calls: [callOf('a', [1]), callOf('b', [])],
} as const;
const replying = { ...entry, repliesIfStale: true } as const;
const yielding = { ...entry, yieldsToImport: true } as const;
const trace = [{ id: 'i', command: 'c', args: byte, failedAtMs: 1, error: { name: 'n', message: 'm' } }];
const timer = callOf('a', [1]);
const facts = [{ name: 'm', code: [['a'], []], storedVersion: 2 }];
const reply = { kind: 'outcomes', outcomes: [byte] } as const;
const poll = { ...batch, question: 'change', calls: [timer], seen: 's' } as const;
const change = { kind: 'change', seen: 's', outcome: byte } as const;

const refusal = { name: 'n', message: 'm' };
const receipt = { from: byte, suffix: 's', refusal };
const detailed = { ...receipt, refusal: { ...refusal, code: 7 } };
const effect = { to: byte, suffix: 's', runner: 'r' };
const traced = {
  version: 0,
  isExact: false,
  question: 'work' as const,
  caller: undefined,
  calls: [{ name: 'c', args: byte, trace: `00-${'1'.repeat(32)}-${'2'.repeat(16)}-01 a=b` }],
};

type Format = [string, object, Uint8Array, (bytes: Uint8Array) => unknown];

function formatOf<T extends object>(name: string, codec: Codec<T>, value: T): Format {
  const encoded = encodeWith((writer) => codec.write(writer, value), undefined);
  return [name, value, encoded, (bytes) => decodeBy(codec, bytes, malformed(name))];
}

const FORMATS: Format[] = [
  ['head', head, encodeHead(head), (bytes) => decodeHead(bytes, 0)],
  ['entry', entry, encodeEntry(entry), decodeEntry],
  ['entry of level 5', replying, encodeEntry(replying), decodeEntry],
  ['entry of level 8', yielding, encodeEntry(yielding), decodeEntry],
  ['trace', trace, encodeTrace(trace), decodeTrace],
  ['batch', batch, encodeBatch(batch), decodeBatch],
  ['reply', reply, encodeReply(reply), decodeReply],
  ['long poll', poll, encodeBatch(poll), decodeBatch],
  ['reply to a long poll', change, encodeReply(change), decodeReply],
  ['timer', timer, encodeTimer(timer), decodeTimer],
  [
    'list of machines',
    facts,
    encodeWith((writer) => ALL_MACHINES.question.write(writer, facts), undefined),
    (bytes) => decodeBy(ALL_MACHINES.answer, bytes, malformed('machines')),
  ],
  formatOf('fetch', FETCH_MESSAGES.question, { to: byte, suffixes: ['s'] }),
  formatOf('list of fetched items', FETCH_MESSAGES.answer, [byte, undefined]),
  ['batch with a trace', traced, encodeBatch(traced), decodeBatch],
  ['receipt with details', detailed, encodeReceipt(detailed), decodeReceipt],
  formatOf('offer with details', OFFER_MESSAGES.question, { to: byte, from: byte, messages: [], isFull: true }),
  formatOf('delivery with details', OFFER_MESSAGES.answer, { refusals: [detailed.refusal], wait: undefined }),
  formatOf('question to a runner', ATTEMPT_STATUS.question, effect),
  formatOf('report of a result', RECORD_ATTEMPT.question, {
    ...effect,
    attempt: 1,
    end: { kind: 'returned', result: 1, trace: 't' },
  }),
  formatOf('report of an error', RECORD_ATTEMPT.question, {
    ...effect,
    attempt: 1,
    end: { kind: 'threw', error: refusal, stack: 's', timedOut: true, pauseMs: 5 },
  }),
  formatOf('use of slots', EFFECT_SLOTS.question, { name: 'n', running: 1, ticket: 2 }),
];

test('heads, entries, batches, replies, timers and lists of machines keep their bytes', () => {
  expect(FORMATS.map(([name, , bytes]) => `${name} ${toHex(bytes)}`)).toMatchInlineSnapshot(`
    [
      "head 020100000000000000020304050607080a09",
      "entry 0100000000000000010a2f706172742f31302f3001016b01016401010001090109",
      "entry of level 5 0100000000000000010a2f706172742f31302f3001016b0101640101000109010901",
      "entry of level 8 0100000000000000010a2f706172742f31302f3001016b0101640101000109010902",
      "trace 010169016301010901016e016d",
      "batch 020201020163016102810101620180",
      "reply 10010109",
      "long poll 02020103016301730161028101",
      "reply to a long poll 1201730109",
      "timer 0161028101",
      "list of machines 01016d020101610002",
      "fetch 0109010173",
      "list of fetched items 0201010900",
      "batch with a trace 0300000400016301093b30302d31313131313131313131313131313131313131313131313131313131313131312d323232323232323232323232323232322d303120613d62",
      "receipt with details 010901730018a3646e616d65616e676d657373616765616d64636f646507",
      "offer with details 01090109000101",
      "delivery with details 010118a3646e616d65616e676d657373616765616d64636f64650700",
      "question to a runner 010901730172",
      "report of a result 01090173017201010101010174",
      "report of an error 010901730172010212a2646e616d65616e676d657373616765616d0173010105",
      "use of slots 016e0102",
    ]
  `);
});

test('instances and timers keep their keys', () => {
  expect([headKeyOf('a{'), headKeyOf(undefined, 'hall') + TIMER_PREFIX + timerIdOf(36, 35)]).toEqual([
    '_machine/{a%7B}',
    '_machine/hall/{%}/timer/00000000010-00000000z',
  ]);
  expect(timerIdOf(36, 35, { version: 2, argumentsTaken: 3, deploy: 7 })).toBe('00000000010-00000000z.3_7-2');
  expect(toHex(encodeTimer({ ...timer, isForced: true }))).toBe('016102810101');
  expect(timerIdOf(36, 35, { version: 2 })).toBe('00000000010-00000000z-2');
  expect(timerIdOf(36, 35, { version: 2, argumentsTaken: 3 })).toBe('00000000010-00000000z.3-2');
});

test('the key of a trace, the call that removes, and the error of a stale run at level 4 stay as they are', () => {
  expect([TRACE_SUFFIX, REMOVAL, staleRun().details]).toEqual([
    '/trace',
    callOf('then', []),
    { reason: 'the command ran on a state that is not the present one' },
  ]);
});

test('effects and messages keep their keys and bytes', () => {
  const machine = { version: 2, commands: { d() {} }, effects: { e() {} } };
  const outgoing = new Outgoing(machine, {
    machine: 'm',
    post: { newId: () => 'i', checkReceiver() {}, runner: () => 'r' },
    now: 1,
    trace: 't',
  });
  outgoing.effect('e', [1], { done: 'd' });
  outgoing.send(['m', 'k', 'c', 1]);
  const keyOf = (suffix: string): string => keyWithSuffix(headKeyOf('a', 'hall'), suffix);
  const puts = outgoing.puts.map(({ suffix, value }) => `${keyOf(suffix)} ${toHex(value)}`);
  expect([...puts, keyOf(RECEIPT_PREFIX), keyOf(FAILURES_SUFFIX)]).toMatchInlineSnapshot(`
    [
      "_machine/hall/~{a}/out/effect/t000000001000-i ac6269646169646e616d6561656461726773810164646f6e656164666661696c6564f768617474656d7074730a6974696d656f75744d7319ea606b6372656174656441744d7301686661696c75726573006776657273696f6e026672756e6e657261726574726163656174",
      "_machine/hall/{a}/waits/i ",
      "_machine/hall/~{a}/out/to-wkf6cs/ a96269646169646e616d6561636461726773810162746fa2676d616368696e65616d636b6579616b666661696c6564f76b6372656174656441744d7301686661696c75726573006776657273696f6e026574726163656174",
      "_machine/hall/~{a}/got/",
      "_machine/hall/{a}/unsuccessful",
    ]
  `);
});

test('patches keep their bytes', () => {
  const draft = new Draft({ a: 1, b: [1], c: 1 });
  const { patch } = draft.run((state) => {
    Reflect.deleteProperty(Object.assign(state as object, { a: 2, b: [1, 2], d: 3 }), 'c');
    return draft.changes();
  });
  expect(toHex(encodeValue(patch))).toMatchInlineSnapshot(`"84018282616182000282616283028081830100810281616382616403"`);
});

test.each(FORMATS)(
  'a %s is read back, and a damaged one is read or refused as malformed',
  async (_, value, bytes, decode) => {
    expect(toHex(encodeValue(decode(bytes)))).toBe(toHex(encodeValue(value)));
    await fc.assert(
      fc.property(fc.nat(bytes.length - 1), fc.nat(255), fc.nat(3), (at, other, cut) => {
        try {
          return decode(bytes.with(at, other).subarray(0, bytes.length - cut)) !== undefined;
        } catch (error) {
          return isFlotillaError(error, 'MalformedFrame');
        }
      }),
    );
  },
);

test('a receipt of release 0.5 is read', () => {
  expect(decodeReceipt(fromHex('0109017301016e016d'))).toEqual(receipt);
});

test.each([
  ['plain bytes', byte, '4109'],
  ['a Buffer', decodeValue(fromHex('d9d9f74109')), 'd9d9f74109'],
  ['an ArrayBuffer', byte.buffer, 'd9d9f7d9d9f74109'],
  ['NO_KEY', NO_KEY, 'd9d9f7f7'],
])('%s keeps its bytes', (_, value, hex) => {
  expect([toHex(encodeValue(value)), decodeValue(fromHex(hex))]).toStrictEqual([hex, value]);
});
