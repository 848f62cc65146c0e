import type { TxnOpResult, TxnSpec } from '@flotilla/client';
import { invalidArgument } from '@flotilla/errors/internal';
import type { Command } from 'commander';
import { pairJson, prevJson, textOf } from '../output/bytes-text.js';
import { printResult } from '../output/print.js';
import { withExactNumbers } from './kv-numbers.js';
import { withWriter } from './kv-lock.js';
import { keyCommand, type KvOptions } from './kv-options.js';
import { CONDITIONS, OPERATIONS, parseCondition, parseOperation } from './kv-txn-words.js';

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
    .option('--if <conditions...>', `${CONDITIONS}; value compares bytes, so use number for amounts`)
    .option('--then <operations...>', `done if all conditions hold: ${OPERATIONS}`)
    .option('--else <operations...>', 'done otherwise')
    .addHelpText(
      'after',
      `\nExample: flotilla kv txn --if '{user:7}/name missing' --then 'put {user:7}/name "Ada L."' --else 'get {user:7}/name'`,
    )
    .action(async (options: TxnOptions) => {
      const specOf = (asBigInt: boolean): Required<TxnSpec> => ({
        compares: (options.if ?? []).map((text) => parseCondition(text, options)),
        success: (options.then ?? []).map((text) => parseOperation(text, options, asBigInt)),
        failure: (options.else ?? []).map((text) => parseOperation(text, options, asBigInt)),
      });
      const spec = specOf(false);
      if (spec.success.length + spec.failure.length === 0) {
        throw invalidArgument('then', 'a transaction needs at least one operation: --then or --else');
      }
      const result = await withWriter(options, (client, underLock) =>
        withExactNumbers((asBigInt) => client.txn(specOf(asBigInt), underLock)),
      );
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
