import { utf8Encode } from '@flotilla/bytes';
import { callOf, keysInTenants } from '@flotilla/machine-format/internal';
import { encodeBatch, headKeyOf } from '@flotilla/protocol/internal';
import { expect, test } from 'vitest';
import { CallDispatcher } from './call-dispatcher.js';

test('a call of a typed machine is refused if the databases allow no keys at the level of the cluster', () => {
  const refusal = keysInTenants('the level is too low');
  const dispatcher = new CallDispatcher(new Map(), {} as never, {} as never);
  dispatcher.databases = {
    ownsCall: () => false,
    checkLevelForKeys() {
      throw refusal;
    },
  } as never;
  const operation = {
    key: utf8Encode(headKeyOf('a', 'cart')),
    body: encodeBatch({ version: 0, calls: [callOf('add', [])] }),
  };
  expect(() => dispatcher.call({ operation } as never)).toThrow(refusal);
});
