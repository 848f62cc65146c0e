import { toHex } from '@flotilla/bytes/internal';
import { expect, test } from 'vitest';
import { encodeRegister, RecordMachine } from './record-machine.js';

const FIRST = { version: 1, holder: 2, values: new Map([['k', Uint8Array.of(7)]]) };
const applyTo = (machine: RecordMachine, data: Uint8Array) => machine.apply([{ index: 1, term: 1, data }])[0];

test('its bytes are stable', () => {
  expect(toHex(encodeRegister(FIRST))).toBe('464c4f545243524401010201016b0107');
});

test('it takes only the next version, and keeps it through a snapshot', async () => {
  const [machine, copy] = [new RecordMachine(), new RecordMachine()];
  for (const register of [FIRST, FIRST, { ...FIRST, holder: 3 }, { ...FIRST, version: 3 }])
    expect(applyTo(machine, encodeRegister(register))).toEqual(encodeRegister(FIRST));
  await copy.restore(machine.snapshot().read());
  expect(copy.register).toEqual(FIRST);
});

test('it opens the log and the snapshot of a group 0 that had no record', async () => {
  const machine = new RecordMachine(FIRST);
  await machine.restore((async function* () {})());
  expect(applyTo(machine, Uint8Array.of(1, 2, 3))).toEqual(new Uint8Array(0));
  expect(machine.register.version).toBe(0);
});

test('it refuses a command of a later format', () => {
  expect(new RecordMachine().refusal(encodeRegister(FIRST).with(8, 2))).toMatchObject({ code: 'IncompatibleVersion' });
});
