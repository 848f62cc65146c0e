import {
  compare,
  type CompareSpec,
  exists,
  missing,
  op,
  type Relation,
  type TxnOpResult,
  type TxnOpSpec,
} from '@flotilla/client';
import type { FlotillaError } from '@flotilla/errors';
import { invalidArgument } from '@flotilla/errors/internal';
import type { Command } from 'commander';
import { withClient } from '../cli/connection.js';
import { pairJson, prevJson, textOf } from '../output/bytes-text.js';
import { printResult } from '../output/print.js';
import { bytesArgument, type BytesOptions, keyCommand, type KvOptions } from './kv-options.js';

interface TxnOptions extends KvOptions {
  readonly if?: readonly string[];
  readonly then?: readonly string[];
  readonly else?: readonly string[];
}

/** `flotilla kv txn --if … --then … --else …`: a transaction on keys of one vShard. */
export function kvTxnCommand(): Command {
  return keyCommand(
    'txn',
    'compare and write in one step; the keys must share a vShard: give them one hash tag, such as {user:7}/name',
  )
    .option('--if <conditions...>', 'KEY exists | KEY missing | KEY version|create|mod|value =|!=|>|< OPERAND')
    .option('--then <operations...>', 'done if all conditions hold: put KEY VALUE | get KEY | del KEY')
    .option('--else <operations...>', 'done otherwise')
    .addHelpText(
      'after',
      `\nExample: flotilla kv txn --if '{user:7}/name missing' --then 'put {user:7}/name "Ada L."' --else 'get {user:7}/name'`,
    )
    .action(async (options: TxnOptions) => {
      const spec = {
        compares: (options.if ?? []).map((text) => parseCondition(text, options)),
        success: (options.then ?? []).map((text) => parseOperation(text, options)),
        failure: (options.else ?? []).map((text) => parseOperation(text, options)),
      };
      if (spec.success.length + spec.failure.length === 0) {
        throw invalidArgument('then', 'a transaction needs at least one operation: --then or --else');
      }
      const result = await withClient(options, (client) => client.txn(spec, { keyspace: options.keyspace }));
      const { group, revision, succeeded, results } = result;
      printResult(options, { succeeded, group, revision, results: results.map(resultJson) }, [
        `${succeeded ? 'then' : 'else'} (revision ${revision} of group ${group})`,
        ...results.flatMap(resultLines).map((text) => `  ${text}`),
      ]);
    });
}

function resultJson(result: TxnOpResult): Readonly<Record<string, unknown>> {
  switch (result.kind) {
    case 'put':
      return { kind: 'put', ...prevJson(result.prevKv) };
    case 'number':
      return { kind: 'number', value: String(result.value) };
    case 'range':
      return { kind: 'get', kvs: result.kvs.map(pairJson), count: result.count };
    case 'delete':
      return { kind: 'del', deleted: result.deleted };
    case 'txn':
      return { kind: 'txn', succeeded: result.succeeded, results: result.results.map(resultJson) };
  }
}

function resultLines(result: TxnOpResult): readonly string[] {
  switch (result.kind) {
    case 'put':
      return ['put'];
    case 'number':
      return [`number: ${result.value}`];
    case 'range':
      return result.kvs.length === 0
        ? ['get: does not exist']
        : result.kvs.map((pair) => `get: ${textOf(pair.key)} = ${textOf(pair.value)}`);
    case 'delete':
      return [`del: ${result.deleted} deleted`];
    case 'txn':
      return [`txn: ${result.succeeded ? 'then' : 'else'}`];
  }
}

const TARGETS = ['version', 'create', 'mod', 'value'] as const;
const RELATIONS: readonly string[] = ['=', '!=', '>', '<'];

/**
 * A condition as text: `KEY exists`, `KEY missing`, or `KEY version|create|mod|value =|!=|>|< OPERAND`. Words with
 * spaces stand in double quotes, as JSON strings.
 *
 * @throws {FlotillaError} InvalidArgument
 */
export function parseCondition(text: string, how: BytesOptions = {}): CompareSpec {
  const words = wordsOf(text);
  const [keyWord, target, relation, operand] = words;
  const key = keyWord === undefined ? undefined : bytesArgument(keyWord, how);
  if (key !== undefined && words.length === 2 && target === 'exists') return exists(key);
  if (key !== undefined && words.length === 2 && target === 'missing') return missing(key);
  const known = TARGETS.find((name) => name === target);
  if (
    key === undefined ||
    known === undefined ||
    relation === undefined ||
    operand === undefined ||
    words.length !== 4 ||
    !RELATIONS.includes(relation)
  ) {
    throw syntaxError(
      text,
      'a condition reads: KEY exists, KEY missing, or KEY version|create|mod|value =|!=|>|< OPERAND',
    );
  }
  if (known === 'value') return compare(key, known, relation as Relation, bytesArgument(operand, how));
  const number = Number(operand);
  if (!Number.isSafeInteger(number) || number < 0)
    throw syntaxError(text, `${known} is compared with a whole number, not "${operand}"`);
  return compare(key, known, relation as Relation, number);
}

/** An operation as text: `put KEY VALUE`, `get KEY`, `del KEY`. @throws {FlotillaError} InvalidArgument */
export function parseOperation(text: string, how: BytesOptions = {}): TxnOpSpec {
  const [verb, ...words] = wordsOf(text);
  const [key, value, ...rest] = words.map((word) => bytesArgument(word, how));
  if (key !== undefined && rest.length === 0) {
    if (verb === 'put' && value !== undefined) return op.put(key, value);
    if (verb === 'get' && value === undefined) return op.get(key);
    if (verb === 'del' && value === undefined) return op.delete(key);
  }
  throw syntaxError(text, 'an operation reads: put KEY VALUE, get KEY, or del KEY');
}

function wordsOf(text: string): string[] {
  const words: string[] = [];
  for (const match of text.matchAll(/"(?:[^"\\]|\\.)*"|\S+/g)) {
    const [word] = match;
    if (!word.startsWith('"')) words.push(word);
    else {
      try {
        words.push(JSON.parse(word) as string);
      } catch {
        throw syntaxError(text, `${word} is not a JSON string`);
      }
    }
  }
  return words;
}

function syntaxError(text: string, reason: string): FlotillaError<'InvalidArgument'> {
  return invalidArgument('txn', reason, { message: `"${text}": ${reason}` });
}
