import { expect, test } from 'vitest';
import { traceHeadersOf, traceOf } from './trace-context.js';

const IDS = `${'5'.repeat(32)}-${'7'.repeat(16)}-01`;
const stateOf = (tracestate: string) => traceHeadersOf(traceOf({ traceparent: `00-${IDS}`, tracestate })!).tracestate;

test('a later version continues its trace, and is passed on as version 00', () => {
  for (const traceparent of [`00-${IDS}`, `01-${IDS}`, `cc-${IDS}-more`, `\t00-${IDS} `])
    expect(traceOf({ traceparent })).toBe(`00-${IDS}`);
});

test('an invalid traceparent starts no trace', () => {
  for (const traceparent of [`ff-${IDS}`, `00-${IDS}-more`, `01-${IDS}more`, `00-${IDS.replaceAll('7', '0')}`, ''])
    expect(traceOf({ traceparent, tracestate: 'a=1' })).toBeUndefined();
});

test('tracestate may have white space and empty entries', () => {
  expect(stateOf('a=1,\tb=2 ,, c=3')).toBe('a=1,b=2,c=3');
});

test('a long tracestate loses its longest entries, and then its last', () => {
  const entries = Array.from({ length: 12 }, (_, at) => `v${at}=${'x'.repeat(45)}`);
  expect(stateOf([`long=${'x'.repeat(130)}`, ...entries].join(','))).toBe(entries.slice(0, 10).join(','));
});
