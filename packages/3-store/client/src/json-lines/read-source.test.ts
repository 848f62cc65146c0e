import { concat, utf8Encode } from '@flotilla/bytes/internal';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { losslessText } from '../data/arguments.js';
import { KeyValuePair } from '../data/key-value-pair.js';
import { entryOf, lineOf, type Entry } from './line-format.js';
import { OBJECT_CHARACTERS_MAX } from './object-splitter.js';
import { type ImportSource, objectsOf } from './read-source.js';

const NOW = Date.parse('2030-01-01T00:00:00Z');

async function entriesOf(source: ImportSource): Promise<Entry[]> {
  const entries: (Entry | undefined)[] = [];
  for await (const objects of objectsOf(source)) for (const found of objects) entries.push(entryOf(found, NOW));
  return entries.filter((entry) => entry !== undefined);
}

async function pairsOf(source: ImportSource): Promise<string[]> {
  return (await entriesOf(source)).map(({ key, value }) => `${losslessText(key)}=${losslessText(value)}`);
}

function cut(bytes: Uint8Array, size: number): Uint8Array[] {
  return Array.from({ length: Math.ceil(bytes.length / size) }, (_, at) => bytes.subarray(at * size, (at + 1) * size));
}

function utf16(text: string, isLittleEndian: boolean): Uint8Array {
  const view = new DataView(new ArrayBuffer(2 * text.length));
  for (let at = 0; at < text.length; at++) view.setUint16(2 * at, text.charCodeAt(at), isLittleEndian);
  return new Uint8Array(view.buffer);
}

async function gzip(bytes: Uint8Array): Promise<Uint8Array> {
  const stream = new Blob([bytes.slice()]).stream().pipeThrough(new CompressionStream('gzip'));
  return new Uint8Array(await new Response(stream).arrayBuffer());
}

const LINES = ['{"key":"ü😀","value":"}\\"\\\\"}', '{"key":"b","value":{"kvs":[1]}}'];
const TEXT = `${LINES.join('\n')}\n`;
const PAIRS = ['ü😀=}"\\', 'b={"kvs":[1]}'];

describe('files as people save them', () => {
  test.each<[string, Uint8Array]>([
    ['UTF-8', utf8Encode(TEXT)],
    ['byte order marks, CRLF and blank lines', utf8Encode(`\uFEFF\r\n${LINES.join('\r\n \r\n\uFEFF')}`)],
    ['UTF-16 from PowerShell', utf16(`\uFEFF${LINES.join('\r\n')}\r\n`, true)],
    ['big-endian UTF-16', utf16(`\uFEFF${TEXT}`, false)],
    ['an indented array', utf8Encode(JSON.stringify(JSON.parse(`[${LINES.join()}]`), undefined, 2))],
  ])('%s is read, byte by byte and with gzip too', async (_, bytes) => {
    expect(await pairsOf(bytes)).toEqual(PAIRS);
    expect(await pairsOf(cut(bytes, 1))).toEqual(PAIRS);
    expect(await pairsOf(cut(await gzip(bytes), 3))).toEqual(PAIRS);
  });

  test('a source is text, lines, a Blob, a stream, or a function', async () => {
    const blob = new Blob([TEXT]);
    for (const source of [TEXT, LINES, blob, blob.stream(), () => TEXT.split('')]) {
      expect(await pairsOf(source)).toEqual(PAIRS);
    }
    expect((await entriesOf([LINES[0] ?? '', '', ...LINES])).map(({ line }) => line)).toEqual([1, 3, 4]);
    await expect(pairsOf([{ key: 'a' }] as never)).rejects.toThrow('must yield only strings or only Uint8Arrays');
    await expect(pairsOf({ key: 'a' } as never)).rejects.toThrow('must be text, bytes');
  });

  test("a source's own failure is not taken for damaged gzip", async () => {
    async function* source(): AsyncGenerator<Uint8Array> {
      yield (await gzip(utf8Encode(TEXT))).subarray(0, 20);
      throw new Error('the disk is gone');
    }
    await expect(pairsOf(source())).rejects.toThrow('the disk is gone');
  });

  test('what cannot be read is named', async () => {
    const latin1 = concat([utf8Encode(`${TEXT}{"key":"`), Uint8Array.of(0xfc), utf8Encode('","value":""}')]);
    await expect(pairsOf(latin1)).rejects.toThrow('line 3: the text is not valid UTF-8');
    await expect(pairsOf(utf8Encode('{"key":"ü').subarray(0, -1))).rejects.toThrow('cut off');
    await expect(pairsOf(utf16(TEXT, false))).rejects.toThrow('Save the file as UTF-8');
    await expect(pairsOf((await gzip(utf8Encode(TEXT))).subarray(0, -9))).rejects.toThrow(
      'gzip data is damaged or cut',
    );
    await expect(pairsOf(utf8Encode('PK\u0003\u0004'))).rejects.toThrow('a zip archive');
  });
});

describe('a line', () => {
  test('keeps every digit of a value that is not a string', async () => {
    const line = '{"value": 1, "key": 7, "\\u0076alue": {"n": 12345678901234567890, "2": [1.50, "a b", null]}}';
    expect(await pairsOf(line)).toEqual(['7={"n":12345678901234567890,"2":[1.50,"a b",null]}']);
  });

  test('may be a pair as the command line prints it', async () => {
    const line = '{"key":"a","valueBase64":"/w==","createRevision":2,"modRevision":2,"version":1,"lease":7,"ttlMs":5}';
    expect(await entriesOf(line)).toMatchObject([{ value: Uint8Array.of(255), hasLease: true, expiresAt: NOW + 5 }]);
  });

  test.each(['2030-01-01T00:00Z', '2030-01-01T05:30:00.000000+0530', '2029-12-31 23:00:00-01'])(
    'may expire at %s',
    async (expiresAt) => {
      expect(await entriesOf(JSON.stringify({ key: 'a', value: '', expiresAt }))).toMatchObject([{ expiresAt: NOW }]);
    },
  );

  test.each([
    ['a,b', 'expected a JSON object such as {"key":"a","value":"b"}, got "a,b"'],
    ['{"key":"a","value":"b"', 'the object is not closed'],
    ['{"key":"a","value":"b}', 'a string is not closed'],
    ["{'key':'a'}", 'invalid JSON'],
    ['{"key":"a"}', '"value" is missing'],
    ['{"key":"","value":1}', 'the key is empty'],
    ['{"key":["a"],"value":1}', '"key" must be a string'],
    [`{"key":"${'k'.repeat(4_097)}","value":1}`, 'the key has 4097 bytes, and the limit is 4096'],
    ['{"key":"a","value":"\\ud800"}', '"value" has half of a surrogate pair'],
    ['{"key":"a","valueBase64":"?"}', '"valueBase64" must be base64, got "?"'],
    ['{"key":"a","value":1,"valueBase64":""}', 'give "value" or "valueBase64", not both'],
    ['{"key":"a","value":1,"ttl":5}', 'unknown field "ttl"'],
    ['{"key":"a","value":1,"expiresAt":"2030-01-02T00:00:00"}', '"expiresAt" must be a time with a zone'],
    ['{"key":"a","value":1,"expiresAt":"2030-02-30T00:00:00Z"}', '"expiresAt" must be a time with a zone'],
    ['{"key":"a","value":1,"expiresAt":"2050-01-01T00:00:00Z"}', 'the expiry is more than 10 years away'],
  ])('that is bad is named by its number (%#)', async (line, reason) => {
    await expect(pairsOf(`${TEXT}\n${line}\n${TEXT}`)).rejects.toThrow(`line 4: ${reason}`);
  });

  test('without an end is refused at the limit', async () => {
    function* endless(): Generator<string> {
      yield '\n{"key":"';
      for (;;) yield 'a'.repeat(1_048_576);
    }
    await expect(pairsOf(endless())).rejects.toThrow(`line 2: the object is longer than ${OBJECT_CHARACTERS_MAX}`);
  });
});

describe("etcd's output", () => {
  // Printed by etcdctl 3.4.16.
  const HEADER =
    '"header":{"cluster_id":18265703246532805846,"member_id":8185018985497502650,"revision":6,"raft_term":2}';
  const OUTPUT =
    `{${HEADER},"kvs":[{"key":"YQ==","create_revision":2,"mod_revision":2,"version":1,"value":"MQ=="},` +
    '{"key":"ZW1wdHk=","create_revision":3,"mod_revision":3,"version":1},' +
    '{"key":"bG9jaw==","create_revision":6,"mod_revision":6,"version":1,"value":"bWU=","lease":2574549044567819530}' +
    '],"count":3}\n';

  test('is read as it is, indented, and as its list alone', async () => {
    const parsed = JSON.parse(OUTPUT) as { readonly kvs: unknown };
    for (const text of [OUTPUT, JSON.stringify(parsed, undefined, 2), JSON.stringify(parsed.kvs)]) {
      expect(await pairsOf(cut(utf8Encode(text), 5))).toEqual(['a=1', 'empty=', 'lock=me']);
    }
    expect((await entriesOf(OUTPUT)).map(({ hasLease }) => hasLease)).toEqual([false, false, true]);
    expect(await pairsOf(`{${HEADER}}`)).toEqual([]);
  });

  test('names a bad pair by its number, and is refused wherever it is cut off', async () => {
    await expect(pairsOf(OUTPUT.replace('ZW1wdHk=', '?'))).rejects.toThrow('line 1, entry 2: "key" must be base64');
    for (let end = 1; end < OUTPUT.length - 1; end++)
      await expect(pairsOf(OUTPUT.slice(0, end))).rejects.toThrow('cut off');
  });
});

describe('for any input', () => {
  const bytes = fc.oneof(fc.uint8Array({ minLength: 1 }), fc.string({ unit: 'binary', minLength: 1 }).map(utf8Encode));
  const entry = fc.record({
    key: bytes,
    value: bytes,
    keyspace: fc.option(fc.string(), { nil: undefined }),
    expiresAt: fc.option(fc.integer({ min: 0, max: NOW }), { nil: undefined }),
  });
  const size = fc.integer({ min: 1, max: 200 });

  test('exported lines are read back unchanged, however they are cut', async () => {
    await fc.assert(
      fc.property(fc.array(entry), size, async (entries, chunkSize) => {
        const revisions = { createRevision: 1, modRevision: 1, version: 1, lease: 0 };
        const lines = entries.map(({ key, value, keyspace, expiresAt }) =>
          lineOf(new KeyValuePair({ key, value, ...revisions }), keyspace, expiresAt),
        );
        const read = await entriesOf(cut(utf8Encode(lines.join('')), chunkSize));
        expect(read).toEqual(entries.map((each, at) => ({ ...each, line: at + 1, entry: 0, hasLease: false })));
      }),
    );
  });

  test('a JSON value is stored as its compact text', async () => {
    await fc.assert(
      fc.property(fc.array(fc.jsonValue()), async (value) => {
        expect(await pairsOf(JSON.stringify({ value, key: 'k' }, undefined, 1))).toEqual([
          `k=${JSON.stringify(value)}`,
        ]);
      }),
    );
  });

  test('damaged input gives pairs or InvalidArgument, and the same however it is cut', async () => {
    const sample = utf8Encode(`${TEXT}[${LINES.join()}]\n{"header":{"revision":1},"kvs":[{"key":"YQ=="}]}`);
    const byte = fc.oneof(fc.nat(255), fc.constantFrom(...utf8Encode('{}[]",:\\\n')));
    const damage = fc.array(fc.tuple(fc.nat(sample.length - 1), byte), { minLength: 1, maxLength: 3 });
    const outcomeOf = (source: ImportSource): Promise<unknown> =>
      pairsOf(source).catch((error: unknown) => {
        expect(error).toMatchObject({ code: 'InvalidArgument' });
        return /line \d+/.exec(String(error))?.[0];
      });
    await fc.assert(
      fc.property(damage, size, async (changes, chunkSize) => {
        const damaged = sample.slice();
        for (const [at, value] of changes) damaged[at] = value;
        expect(await outcomeOf(cut(damaged, chunkSize))).toEqual(await outcomeOf(damaged));
      }),
      { numRuns: 500 },
    );
  });
});
