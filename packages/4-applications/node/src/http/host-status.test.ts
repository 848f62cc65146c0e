import type { NodeReport } from '@flotilla/client';
import { expectTypeOf, test } from 'vitest';
import type { ServerStatus } from './host-status.js';

/** The plain fields, as in JSON. */
type Fields<T> = { [Name in keyof T]: T[Name] };

test('the type of /status matches NodeReport, which the client declares separately', () => {
  expectTypeOf<Fields<ServerStatus>>().toExtend<NodeReport>();
});
