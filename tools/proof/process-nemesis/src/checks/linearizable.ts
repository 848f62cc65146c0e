import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { drawHtml, type History, keyValue, type Model } from '@flotilla/linearizability';
import { formatJsonLines, type JsonValue } from '@flotilla/linearizability/formats';
import { checkLinearizable, type ClientInput, type ClientOutput } from '@flotilla/simulator/internal';

/** Time limit for checking a history, in ms. A history that cannot be decided in this time counts as a failure. */
const CHECK_MS = 120_000;

/** `checkHistoryOf` for keys and values. */
export async function checkHistory(
  history: History<ClientInput, ClientOutput>,
  folder: string,
  name: string,
  checkMs?: number,
): Promise<string[]> {
  return await checkHistoryOf(keyValue<string>(), history, folder, name, checkMs);
}

/** Writes the history to a file, checks it key by key, and returns the problems. A history that fails is also drawn. */
export async function checkHistoryOf<State, Input extends JsonValue, Output extends JsonValue>(
  model: Model<State, Input, Output>,
  history: History<Input, Output>,
  folder: string,
  name: string,
  checkMs: number = CHECK_MS,
): Promise<string[]> {
  const path = join(folder, `${name}.jsonl`);
  await writeFile(path, formatJsonLines(history, model.name));
  const now = (): number => performance.now();
  const { verdict, undecided, violation } = checkLinearizable(model, history, {
    budget: { milliseconds: checkMs },
    now,
  });
  if (verdict.verdict === 'linearizable') return [];
  const picture = join(folder, `${name}.html`);
  await writeFile(picture, drawHtml(model, verdict, { title: name }));
  const files = `${path}, drawn in ${picture}`;
  if (violation === undefined) return [`the history is unknown for ${undecided.join(', ')}: ${files}`];
  return [`the history is not linearizable: ${files}\n${violation.message}`];
}
