import { expect, test } from 'vitest';
import type { Requester } from './pending-requests.js';
import { type AdmittedWrite, WriteAdmission } from './write-admission.js';

const LONG = 1_000_000;

/** The writes to one group whose links carry 250 kB a second by default. */
function group(bytesPerSecond = 250_000, memoryBytes?: number) {
  const admission = new WriteAdmission({ quorumLink: () => ({ bytesPerSecond, roundTripMs: 50 }) }, memoryBytes);
  const requester = {} as Requester;
  const admitted: AdmittedWrite[] = [];
  const log: (number | string)[] = [];
  const write = (id: number, bytes: number, vshard = id, toGroup = 1) => {
    const made = { requester, id, group: toGroup, bytes };
    const proceed = (error?: { code: string }) => {
      if (error === undefined) admitted.push(made);
      log.push(error === undefined ? id : `${id} ${error.code}`);
    };
    if (admission.admit(made)) proceed();
    else admission.hold(made, vshard, proceed);
  };
  const commitAll = () => {
    for (let next = admitted.shift(); next !== undefined; next = admitted.shift()) admission.ended(next);
  };
  return { log, write, commitAll, cancel: (id: number) => admission.cancel(requester, id) };
}

test('long writes wait for room, and shorter ones pass them', () => {
  const { log, write, commitAll } = group();
  for (const [id, bytes] of [LONG, LONG, 20_000, 100].entries()) write(id, bytes);
  expect(log).toEqual([0, 3]);
  commitAll();
  expect(log).toEqual([0, 3, 2, 1]);
});

test('groups with writes in flight share the room', () => {
  const admitted = (groups: number) => {
    const { log, write } = group();
    for (let id = 0; id < 30; id++) write(id, 10_000, id, 1 + (id % groups));
    return log.length;
  };
  expect([admitted(1), admitted(3)]).toEqual([8, 9]);
});

test('the writes of a connection to one vShard stay in order', () => {
  const { log, write, commitAll } = group();
  for (const [id, bytes] of [LONG, LONG, 20_000, 100].entries()) write(id, bytes, 7);
  commitAll();
  expect(log).toEqual([0, 1, 2, 3]);
});

test('a write that is cancelled while it waits never enters the log', () => {
  const { log, write, commitAll, cancel } = group();
  for (const id of [0, 1, 2]) write(id, LONG);
  cancel(0);
  cancel(1);
  commitAll();
  expect(log).toEqual([0, '1 Aborted', 2]);
});

test('beyond 64 MiB that wait, a long write gets Overloaded, and a short one still passes', () => {
  const { log, write } = group();
  for (let id = 0; id <= 68; id++) write(id, LONG);
  write(69, 100);
  expect(log).toEqual([0, '68 Overloaded', 69]);
});

test('writes in flight take only a small part of a small container, however fast the links are', () => {
  const { log, write, commitAll } = group(1e10, 256 * LONG);
  for (let id = 0; id <= 10; id++) write(id, LONG);
  expect(log).toEqual([0, 1, '10 Overloaded']);
  commitAll();
  expect(log).toHaveLength(11);
});
