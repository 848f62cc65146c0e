import { type History, isIndeterminate } from '../history/operation.js';
import type { Model } from '../model/model.js';
import { keyValue } from '../models/key-value.js';
import { compareAndSetRegister } from '../models/register.js';
import { parseEtcdJepsen } from './etcd-jepsen.js';
import { parseJsonLines } from './json-lines.js';
import { MalformedFile } from './line-recorder.js';
import { misfit, NAMED_MODELS } from './named-models.js';
import { parsePorcupineKv } from './porcupine-kv.js';

/** Jepsen logs of etcd, key-value histories of Porcupine, or one JSON event per line. */
export type HistoryFormat = 'etcd-jepsen' | 'porcupine-kv' | 'jsonl';

export const HISTORY_FORMATS: readonly HistoryFormat[] = ['etcd-jepsen', 'porcupine-kv', 'jsonl'];

/** A history and the model to check it against. */
export interface ParsedHistory {
  readonly model: Model<unknown, unknown, unknown>;
  readonly history: History<unknown, unknown>;
}

/**
 * Parses a history. The first two formats have a fixed model. For `jsonl`, the model is `modelName` or the one named in
 * the file.
 *
 * @throws {MalformedFile} with the line number
 */
export function parseHistory(format: HistoryFormat, text: string, modelName?: string): ParsedHistory {
  switch (format) {
    case 'etcd-jepsen':
      return { model: compareAndSetRegister<number>(), history: parseEtcdJepsen(text) };
    case 'porcupine-kv':
      return { model: keyValue({ absent: '' }), history: parsePorcupineKv(text) };
    case 'jsonl':
      return parseNamed(text, modelName);
  }
}

function parseNamed(text: string, modelName: string | undefined): ParsedHistory {
  const { model, history, lines } = parseJsonLines(text);
  const name = modelName ?? model;
  const known = Object.keys(NAMED_MODELS).join(', ');
  if (name === undefined) throw new MalformedFile(0, `no model given; use one of ${known}`);
  const named = Object.hasOwn(NAMED_MODELS, name) ? NAMED_MODELS[name] : undefined;
  if (named === undefined) throw new MalformedFile(0, `unknown model ${name}; use one of ${known}`);
  for (const [index, operation] of history.entries()) {
    const reason = misfit(named, operation.input, isIndeterminate(operation) ? undefined : operation.output);
    if (reason !== undefined) throw new MalformedFile(lines[index] ?? 0, reason);
  }
  return { model: named.model, history };
}
