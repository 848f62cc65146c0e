import { FlotillaError, FUNCTION, isFlotillaError, shown, toFlotillaError } from '@flotilla/errors/internal';
import { reasonOf } from '../client-errors.js';
import { callRules, checkCall, PUT_REFUSES, RANGE_REFUSES, GUARDED } from '../data/option-rules.js';
import { checkKeyspaceName } from '../keyspace/keyspace-name.js';
import { BatchWriter } from './batch-writer.js';
import { EtcdDumpCheck } from './etcd-dump.js';
import { whenIndexed } from './indexed-import.js';
import { entryOf, type Entry } from './line-format.js';
import type { ImportCounts, ImportLinesOptions, LinesContext } from './lines-api.js';
import { badLine, type FoundObject, placeText } from './object-splitter.js';
import { canBeReadTwice, importAborted, type ImportSource, objectsOf } from './read-source.js';

const RULES = /* @__PURE__ */ (() =>
  callRules('importLines', { ...GUARDED, onProgress: FUNCTION }, ...PUT_REFUSES, ...RANGE_REFUSES))();

/** Writes the entries of a source. One that can be read twice is checked whole first. */
export async function importLines(
  context: LinesContext,
  source: ImportSource,
  options: ImportLinesOptions,
): Promise<ImportCounts> {
  checkCall(options, RULES);
  const writer = new BatchWriter(context, options);
  const signal = AbortSignal.any(options.signal === undefined ? [writer.stopped] : [writer.stopped, options.signal]);
  function* entriesOf(objects: Iterable<FoundObject>, check: EtcdDumpCheck): Generator<Entry> {
    for (const found of objects) yield* check.take(found, read(found, context, options));
  }
  try {
    if (canBeReadTwice(source)) {
      const check = new EtcdDumpCheck();
      for await (const objects of objectsOf(source, signal)) {
        for (const found of objects) check.take(found, read(found, context, options));
      }
      check.end();
    }
    const check = new EtcdDumpCheck();
    for await (const objects of objectsOf(source, signal)) {
      for (const entry of entriesOf(objects, check)) {
        const room = writer.add(entry);
        if (room === undefined) continue;
        await room;
        if (signal.aborted) throw importAborted();
      }
      writer.send();
    }
    check.end();
    await writer.finish();
    writer.stopped.throwIfAborted();
    const lostHold = await writer.holds.release();
    if (lostHold !== undefined) throw lostHold;
    if (writer.holds.hasInstances) await whenIndexed(context, signal);
    return writer.counts;
  } catch (error) {
    await writer.finish();
    await writer.holds.release();
    throw stoppedImport(writer.stopped.aborted ? writer.stopped.reason : error, writer);
  }
}

function read(found: FoundObject, { runtime, named }: LinesContext, options: ImportLinesOptions): Entry | undefined {
  const entry = entryOf(found, runtime.wallClock());
  if (entry?.keyspace === undefined) return entry;
  if (named === undefined || (options.keyspace ?? 0) !== 0) {
    throw badLine(found, `the line names the keyspace ${shown(entry.keyspace)}, so the import must not name one`);
  }
  try {
    checkKeyspaceName(entry.keyspace);
  } catch (error) {
    throw badLine(found, reasonOf(toFlotillaError(error)));
  }
  return entry;
}

/** The error, with how far the import came. */
function stoppedImport(cause: unknown, { counts: { imported }, lastDone, failure }: BatchWriter): unknown {
  const isApplied = imported > 0 || failure?.isPartlyApplied === true;
  if (!isApplied && !isFlotillaError(cause)) return cause;
  const error = toFlotillaError(cause);
  // What the cause says about its one write is not true of the import.
  const reason = reasonOf(error).replace(/; nothing was \w+/, '');
  const sentences = [failure === undefined ? reason : `${placeText(failure.at)}: ${reason}`];
  if (!isApplied) sentences.push('Nothing was imported');
  else if (lastDone !== undefined) {
    sentences.push(
      `All up to and including ${placeText(lastDone)} was imported (${imported} ${imported === 1 ? 'key' : 'keys'})`,
    );
  }
  if (failure?.isPartlyApplied === true) {
    sentences.push(`From ${placeText(failure.first)} to ${placeText(failure.last)}, some keys may have been written`);
  }
  if (isApplied) sentences.push('Nothing after that was written. An import can be repeated');
  return new FlotillaError(error.code, {
    message: sentences.join('. '),
    details: Object.assign({ imported }, error.details),
    outcome: isApplied ? 'unknown' : 'definite',
    cause,
  });
}
