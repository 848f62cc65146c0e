import type { History } from '../history/operation.js';
import type { CompareAndSetInput, CompareAndSetOutput } from '../models/register.js';
import { LineRecorder, MalformedFile } from './line-recorder.js';

const OTHER_LOGGER = /^(?:\S+ )*(?:TRACE|DEBUG|INFO|WARN|ERROR|FATAL)\s+(?!jepsen\.util\s)\S+\s+-(?:\s|$)/;
const ENTRY = /^(?:.*\s)?INFO\s+jepsen\.util\s+-\s+(\S+)\s+:(invoke|ok|fail|info)\s+:(\S+)\s+(.*?)\s*$/;
const INTEGER = /^-?\d+$/;
const PAIR = /^\[(nil|-?\d+)\s+(-?\d+)\]$/;

/**
 * Parses the log of a Jepsen test of one compare-and-set register, with lines `INFO jepsen.util - PROCESS TYPE
 * OPERATION VALUE`. Lines of other loggers and of the nemesis are skipped. A failed cas is an observation. A timeout
 * makes a write or cas indeterminate; a read that timed out is ignored.
 *
 * @throws {MalformedFile}
 */
export function parseEtcdJepsen(text: string): History<CompareAndSetInput<number>, CompareAndSetOutput<number>> {
  const recorder = new LineRecorder<CompareAndSetInput<number>, CompareAndSetOutput<number>>();
  for (const [index, content] of text.split(/\r?\n/).entries()) {
    if (content.trim() === '' || OTHER_LOGGER.test(content)) continue;
    const line = index + 1;
    const [, process, type, operation, value] = ENTRY.exec(content) ?? [];
    if (process === undefined || operation === undefined || value === undefined) {
      throw new MalformedFile(line, 'must have the form INFO jepsen.util - PROCESS TYPE OPERATION VALUE');
    }
    if (process === ':nemesis') continue;
    if (!INTEGER.test(process)) throw new MalformedFile(line, `invalid process number ${process}`);
    const entry: Entry = { line, process: Number(process), operation, value };
    if (type === 'invoke') recorder.invoke(line, entry.process, inputOf(entry));
    else complete(recorder, entry, type);
  }
  return recorder.history();
}

interface Entry {
  readonly line: number;
  readonly process: number;
  readonly operation: string;
  readonly value: string;
}

function inputOf({ line, operation, value }: Entry): CompareAndSetInput<number> {
  if (operation === 'read') {
    if (value !== 'nil') throw new MalformedFile(line, `a read must have the value nil, got ${value}`);
    return { type: 'read' };
  }
  if (operation === 'write') return { type: 'write', value: integer(line, value) };
  const [, from, to] = PAIR.exec(value) ?? [];
  if (operation !== 'cas') throw new MalformedFile(line, `unknown operation :${operation}`);
  if (from === undefined || to === undefined)
    throw new MalformedFile(line, `a cas must have the value [FROM TO], got ${value}`);
  return { type: 'cas', from: from === 'nil' ? null : Number(from), to: integer(line, to) };
}

function complete(
  recorder: LineRecorder<CompareAndSetInput<number>, CompareAndSetOutput<number>>,
  entry: Entry,
  type: string | undefined,
): void {
  const { line, process, operation, value } = entry;
  const input = recorder.called(line, process);
  if (input.type !== operation)
    throw new MalformedFile(line, `end of a ${operation}, but process ${process} called ${input.type}`);
  if (type === 'info' || value === ':timed-out') {
    if (type === 'ok') throw new MalformedFile(line, 'an operation that is ok cannot have timed out');
    // A read without an answer has no effect on others.
    return recorder.end(process, input.type === 'read' ? 'fail' : 'info');
  }
  if (input.type === 'read') {
    if (type === 'fail') return recorder.end(process, 'fail');
    return recorder.end(process, { output: value === 'nil' ? null : integer(line, value) });
  }
  const isSame = JSON.stringify(inputOf(entry)) === JSON.stringify(input);
  if (!isSame)
    throw new MalformedFile(line, `end of a ${operation} of ${value}, which process ${process} did not call`);
  if (input.type === 'cas') return recorder.end(process, { output: type === 'ok' });
  recorder.end(process, type === 'ok' ? { output: null } : 'fail');
}

function integer(line: number, text: string): number {
  const value = Number(text);
  if (!INTEGER.test(text) || !Number.isSafeInteger(value))
    throw new MalformedFile(line, `expected an integer, got ${text}`);
  return value;
}
