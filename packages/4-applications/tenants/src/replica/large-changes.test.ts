import { expect, test } from 'vitest';
import { memoryDisk } from '../../test/memory-disk.js';
import { LargeChanges } from './large-changes.js';

const MIB = 1_048_576;

test('the files of ended changes wait for a checkpoint until they outweigh a large store', () => {
  const large = new LargeChanges(memoryDisk(), 'group', []);
  const dueAfter = (version: number): boolean[] => {
    large.stage('a', version, 0, new Uint8Array(MIB));
    large.end('a');
    return [0, 2 * MIB].map((storeBytes) => large.outweigh(storeBytes));
  };
  expect([dueAfter(1), dueAfter(2)]).toEqual([
    [true, false],
    [true, true],
  ]);
  large.takeForCheckpoint();
  expect([large.outweigh(0), dueAfter(3)]).toEqual([false, [true, false]]);
});

test('the file of a change that ended before a restart does not wait', () => {
  const disk = memoryDisk();
  new LargeChanges(disk, 'group', []).stage('a', 1, 0, new Uint8Array(1));
  expect(new LargeChanges(disk, 'group', []).outweigh(100 * MIB)).toBe(true);
});
