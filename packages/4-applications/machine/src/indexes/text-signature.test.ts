import { expect, test } from 'vitest';
import { signatureOf } from './text-signature.js';

const signatureOfText = (source: string): string =>
  signatureOf(
    'name',
    1,
    Object.assign(() => 0, { toString: () => source }),
  );
const SOURCE = "(order) => [order.customer, order.state === 'open']";

test.for([
  "(order       ) => [\n  (order.customer          ), // who\n  order.state === 'open',\n]",
  '(order)=>[order.customer,order.state==="open"]',
  'o=>[o.customer,o.state===`open`]',
])('the signature of an index is the same as Node, Deno and minifiers write it: %s', (source) => {
  expect(signatureOfText(source)).toBe(signatureOfText(SOURCE));
});

test.for([SOURCE.replace('customer', 'order'), SOURCE.replace('open', 'op en'), SOURCE.replace('===', '!==')])(
  'an edit changes the signature: %s',
  (source) => {
    expect(signatureOfText(source)).not.toBe(signatureOfText(SOURCE));
  },
);
