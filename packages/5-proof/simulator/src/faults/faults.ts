import { CLOCK_FAULTS } from './clock-faults.js';
import { CORRUPTION_FAULTS } from './corruption-faults.js';
import { DISK_FAULTS } from './disk-faults.js';
import type { Fault } from './fault.js';
import { FOLDER_FAULTS } from './folder-faults.js';
import { MEMBERSHIP_FAULTS } from './membership-faults.js';
import { NETWORK_FAULTS } from './network-faults.js';
import { OVERLOAD_FAULTS } from './overload-faults.js';
import { PROCESS_FAULTS } from './process-faults.js';
import { SNAPSHOT_FAULTS } from './snapshot-faults.js';

/** All kinds of fault, in a fixed order. New ones go to the end of their family. */
export const FAULTS: readonly Fault[] = [
  ...NETWORK_FAULTS,
  ...DISK_FAULTS,
  ...CORRUPTION_FAULTS,
  ...CLOCK_FAULTS,
  ...PROCESS_FAULTS,
  ...FOLDER_FAULTS,
  ...MEMBERSHIP_FAULTS,
  ...SNAPSHOT_FAULTS,
  ...OVERLOAD_FAULTS,
];

/** @throws {RangeError} for an unknown kind */
export function faultOf(kind: string): Fault {
  const fault = FAULTS.find((each) => each.kind === kind);
  if (fault === undefined)
    throw new RangeError(`there is no fault ${kind}; there are ${FAULTS.map((each) => each.kind).join(', ')}`);
  return fault;
}
