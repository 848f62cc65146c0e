import type { Feature } from './feature.js';
import { BACKGROUND_ROWS } from './rows/background-work.js';
import { ENGINE_ROWS } from './rows/engines.js';
import { INSTANCE_ROWS } from './rows/instances.js';
import { KEY_ROWS, LARGE_VALUE_ROWS } from './rows/keys.js';
import { OPERATION_ROWS } from './rows/operations.js';
import { STREAM_ROWS } from './rows/streams.js';
import { TENANT_ROWS } from './rows/tenants.js';
import { TYPED_STATE_ROWS } from './rows/typed-states.js';

const ALL_ROWS: readonly Feature[] = [
  ...KEY_ROWS,
  ...TYPED_STATE_ROWS,
  ...STREAM_ROWS,
  ...BACKGROUND_ROWS,
  ...TENANT_ROWS,
  // The 50,000 instances and the history of the large values stay in memory, and make each later checkpoint large.
  ...INSTANCE_ROWS,
  ...LARGE_VALUE_ROWS,
  ...OPERATION_ROWS,
  ...ENGINE_ROWS,
];

/**
 * The rows whose names have one of the phrases, with their sizes scaled.
 *
 * @param only Phrases with commas between them. An empty text chooses all rows.
 */
export function chosenRows(only: string, scale: number): Feature[] {
  const phrases = only === '' ? [''] : only.split(',').flatMap((phrase) => phrase.trim() || []);
  const unknown = phrases.find((phrase) => !ALL_ROWS.some(({ name }) => name.includes(phrase)));
  if (unknown !== undefined) throw new RangeError(`--only must have words from the names of rows, got ${unknown}`);
  return ALL_ROWS.filter(({ name }) => phrases.some((phrase) => name.includes(phrase))).map((row) => {
    const scaled = (size: number): number => Math.min(Math.max(1, Math.round(size * scale)), row.sizeMax ?? Infinity);
    return { ...row, sizes: [scaled(row.sizes[0]), scaled(row.sizes[1])] };
  });
}
