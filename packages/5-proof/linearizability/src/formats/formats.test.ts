import { describe, expect, test } from 'vitest';
import {
  formatJsonLines,
  type JsonValue,
  MalformedFile,
  parseEtcdJepsen,
  parseHistory,
  parseJsonLines,
  parsePorcupineKv,
} from '../formats.js';
import { checkLinearizability, type History } from '../index.js';

const log = (...lines: readonly string[]) => lines.map((line) => `INFO  jepsen.util - ${line}\n`).join('');

describe('etcd-jepsen', () => {
  test('parses reads, writes and compare-and-sets with their times', () => {
    const text = log(
      '0\t:invoke\t:write\t1',
      '1  :invoke  :read   nil',
      '0\t:ok\t:write\t1',
      '1\t:ok\t:read\t1',
      '0\t:invoke\t:cas\t[1 2]',
      '0\t:fail\t:cas\t[1 2]',
    );
    expect(parseEtcdJepsen(text)).toEqual([
      { process: 0, input: { type: 'write', value: 1 }, output: null, callAt: 0, returnAt: 2 },
      { process: 1, input: { type: 'read' }, output: 1, callAt: 1, returnAt: 3 },
      { process: 0, input: { type: 'cas', from: 1, to: 2 }, output: false, callAt: 4, returnAt: 5 },
    ]);
  });

  test('a read that timed out is dropped, and a write that timed out may take effect later', () => {
    const text = log(
      '0 :invoke :read nil',
      '0 :fail :read :timed-out',
      '1 :invoke :cas [1 2]',
      '1 :info :cas :timed-out',
      '2 :invoke :write 3',
    );
    expect(parseEtcdJepsen(text)).toEqual([
      { process: 1, input: { type: 'cas', from: 1, to: 2 }, callAt: 1, indeterminate: true },
      { process: 2, input: { type: 'write', value: 3 }, callAt: 2, indeterminate: true },
    ]);
  });

  test('skips other loggers, the nemesis and blank lines', () => {
    const text = `INFO  jepsen.core - starting\n\n${log(':nemesis :info :start nil', '0 :invoke :read nil', '0 :ok :read nil')}`;
    expect(parseEtcdJepsen(text)).toHaveLength(1);
  });

  test.each([
    ['hello\n', 1, 'must have the form'],
    [log('0 :invoke :read nil', '0 :invoke :read nil'), 2, 'while another one is open'],
    [log('0 :ok :read 1'), 1, 'has no open one'],
    [log('0 :invoke :read 3'), 1, 'a read must have the value nil, got 3'],
    [log('0 :invoke :write x'), 1, 'expected an integer'],
    [log('0 :invoke :cas 3'), 1, 'must have the value [FROM TO]'],
    [log('0 :invoke :pop nil'), 1, 'unknown operation :pop'],
    [log('x :invoke :read nil'), 1, 'invalid process number'],
    [log('0 :invoke :write 1', '0 :ok :read 1'), 2, 'called write'],
    [log('0 :invoke :write 1', '0 :ok :write 2'), 2, 'did not call'],
    [log('0 :invoke :write 1', '0 :ok :write :timed-out'), 2, 'cannot have timed out'],
    ['', 0, 'the file has no calls'],
  ])('rejects the malformed input %j', (text, line, message) => {
    expect(failure(() => parseEtcdJepsen(text))).toEqual({ line, message: expect.stringContaining(message) });
  });
});

const kv = (process: number, type: string, f: string, key: string, value: string) =>
  `{:process ${process}, :type :${type}, :f :${f}, :key "${key}", :value ${value}}\n`;

describe('porcupine-kv', () => {
  test('parses gets, puts and appends, however their EDN is formatted', () => {
    const text = `${kv(0, 'invoke', 'put', 'k', '"a \\"b\\" \\u0041"')}{:type :ok :key "k" :value nil :f :put :process 0}
${kv(1, 'invoke', 'get', 'k', 'nil')}${kv(1, 'ok', 'get', 'k', '"a"')}${kv(1, 'invoke', 'append', 'k', '"z"')}`;
    expect(parsePorcupineKv(text)).toEqual([
      { process: 0, input: { type: 'put', key: 'k', value: 'a "b" A' }, output: null, callAt: 0, returnAt: 1 },
      { process: 1, input: { type: 'get', key: 'k' }, output: 'a', callAt: 2, returnAt: 3 },
      { process: 1, input: { type: 'append', key: 'k', value: 'z' }, callAt: 4, indeterminate: true },
    ]);
  });

  test('an absent key is the empty string', () => {
    const text = kv(0, 'invoke', 'get', 'k', 'nil') + kv(0, 'ok', 'get', 'k', '""');
    const { model, history } = parseHistory('porcupine-kv', text);
    expect(checkLinearizability(model, history).verdict).toBe('linearizable');
  });

  test.each([
    ['[]', 1, 'invalid text'],
    ['{:process 0', 1, 'invalid text'],
    ['{:process 0} x', 1, 'unexpected text after the map'],
    ['{:process 0 :process 1}', 1, 'duplicate :process'],
    ['{:process "a"}', 1, ':process must be a number'],
    ['{:process 0 :type :invoke :f :pop :key "k"}', 1, ':f must be one of'],
    ['{:process 0 :type :invoke :f :get :key 7}', 1, ':key must be a string'],
    [kv(0, 'invoke', 'put', 'k', 'nil'), 1, ':value must be a string'],
    [kv(0, 'invoke', 'put', 'k', '"\\q"'), 1, 'invalid escape'],
    [kv(0, 'invoke', 'get', 'k', 'nil') + kv(0, 'ok', 'get', 'j', '""'), 2, 'did not call'],
    [kv(0, 'invoke', 'get', 'k', 'nil') + kv(0, 'done', 'get', 'k', '""'), 2, ':type must be one of'],
  ])('rejects the malformed input %j', (text, line, message) => {
    expect(failure(() => parsePorcupineKv(text))).toEqual({ line, message: expect.stringContaining(message) });
  });
});

describe('jsonl', () => {
  const history: History<JsonValue, JsonValue> = [
    { process: 'a', input: { type: 'write', value: 1 }, output: null, callAt: 0, returnAt: 2.5 },
    { process: 1, key: 'x "y"', input: { type: 'read' }, output: 1, callAt: 1, returnAt: 3 },
    { process: 2, input: { type: 'write', value: 'é\n' }, callAt: 4, indeterminate: true },
  ];

  test('a history survives a round trip', () => {
    const text = formatJsonLines(history, 'register');
    expect(parseJsonLines(text)).toEqual({ model: 'register', history, lines: [2, 3, 4] });
    expect(formatJsonLines(parseJsonLines(text).history, 'register')).toBe(text);
    expect(parseJsonLines(formatJsonLines(history))).toEqual({ history, lines: [1, 2, 3] });
  });

  test('the model is chosen by the caller or by the file', () => {
    const text = '{"process":1,"input":{"type":"read"},"output":null,"call":0,"return":1}\n';
    expect(parseHistory('jsonl', text, 'register').model.name).toBe('register');
    expect(parseHistory('jsonl', `{"model":"register"}\n${text}`).model.name).toBe('register');
    expect(failure(() => parseHistory('jsonl', text)).message).toContain('no model given');
    expect(failure(() => parseHistory('jsonl', text, 'toString')).message).toContain('unknown model toString');
  });

  const line = (fields: object) =>
    JSON.stringify({ process: 1, input: { type: 'read' }, output: 1, call: 0, return: 1, ...fields });

  test.each([
    ['{', 1, ''],
    ['[]', 1, 'expected a JSON object'],
    [`${line({})}\n{"model":"register"}`, 2, 'in the first line'],
    ['{"model":7}', 1, 'the model must have the form'],
    [line({ process: null }), 1, '"process"'],
    [line({ key: 1 }), 1, '"key"'],
    [line({ call: 'x' }), 1, '"call"'],
    [line({ return: undefined }), 1, 'without "return"'],
    [line({ output: undefined }), 1, 'without "output"'],
    [line({ call: 5 }), 1, 'before its call'],
    [line({ extra: 1 }), 1, 'unknown field "extra"'],
    [line({ input: 3 }), 1, 'the input must be an object'],
    [line({ input: { type: 'pop' } }), 1, 'must be one of read, write'],
    [`${line({})}\n\n${line({ input: { type: 'write' } })}`, 3, '"value" of the input must be a value'],
    [line({ input: { type: 'write', value: 1 }, output: 3 }), 1, 'the output must be null'],
    ['\n', 0, 'no operations'],
  ])('rejects the malformed input %j', (text, number, message) => {
    expect(failure(() => parseHistory('jsonl', text, 'register'))).toEqual({
      line: number,
      message: expect.stringContaining(message),
    });
  });
});

function failure(parse: () => unknown): { readonly line: number; readonly message: string } {
  try {
    parse();
  } catch (error) {
    if (error instanceof MalformedFile) return { line: error.line, message: error.message };
    throw error;
  }
  throw new Error('it was read');
}
