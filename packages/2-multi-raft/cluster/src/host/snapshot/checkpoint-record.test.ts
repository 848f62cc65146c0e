// The bytes that machines on disk have stored. Never change them: a new version of the format gets a new test.
import { decode, encode, fromHex, toHex } from '@flotilla/bytes/internal';
import { expect, test } from 'vitest';
import { DiskMachine, MachineDisk } from '../../../test/world/disk-machine.js';
import { KeyedSessionLayer } from '../session/keyed-session-layer.js';
import { CHECKPOINT_RECORD } from './checkpoint-record.js';
import { onlyVoters } from './staged-snapshot.js';

const RECORD = '010b6e6f64652031202861622907ac020502010200000000';
const NO_SESSIONS = '666c7301000000000000000000000000';

test('version 1 of the record of a checkpoint', () => {
  const record = { owner: 'node 1 (ab)', group: 7, mark: { index: 300, term: 5, confState: onlyVoters([1, 2]) } };
  expect(toHex(encode(CHECKPOINT_RECORD, record))).toBe(RECORD);
  expect(decode(CHECKPOINT_RECORD, fromHex(RECORD))).toEqual(record);
});

test('the sessions stand in front of the record', async () => {
  const disk = new MachineDisk();
  const replica = { group: 7, folder: await disk.open(7) };
  const machine = new KeyedSessionLayer(new DiskMachine(disk));
  await machine.open?.(replica);
  await machine.checkpoint?.(fromHex(RECORD));
  expect(toHex(disk.folders.get(7)?.record ?? new Uint8Array())).toBe(NO_SESSIONS + RECORD);
  expect(await new KeyedSessionLayer(new DiskMachine(disk)).open?.(replica)).toEqual(fromHex(RECORD));
});
