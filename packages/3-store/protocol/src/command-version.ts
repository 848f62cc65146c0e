import {
  COMMAND_VERSION,
  LEASE_COMMAND_VERSION,
  LEVEL_3_COMMAND_VERSION,
  LEVEL_4_COMMAND_VERSION,
  LEVEL_8_COMMAND_VERSION,
  LEVEL_9_COMMAND_VERSION,
  LEVEL_12_COMMAND_VERSION,
} from './command-formats.js';
import { isNamedKeyspace } from './keyspace.js';
import type { Command, Compare, Operation } from './operation.js';

/** The lowest version that has all parts of a command. */
export function versionOfCommand({ keyspace, operation, splits = 0, time, guard, owner, fullQuota }: Command): number {
  if ((time?.keyTimeMs ?? fullQuota) !== undefined) return Math.max(LEVEL_4_COMMAND_VERSION, versionOf(operation));
  const hasLevel3Part = (time ?? guard ?? owner) !== undefined || isNamedKeyspace(keyspace);
  return Math.max(
    versionOf(operation),
    splits > 0 ? LEASE_COMMAND_VERSION : COMMAND_VERSION,
    hasLevel3Part ? LEVEL_3_COMMAND_VERSION : COMMAND_VERSION,
  );
}

/** Whether an operation needs replicas that support leases. */
export function needsLeases(operation: Command['operation']): boolean {
  return versionOf(operation) >= LEASE_COMMAND_VERSION;
}

function versionOf(operation: Command['operation']): number {
  switch (operation.kind) {
    case 'put':
      if (operation.needsKey === true || operation.marksCopy === true) return LEVEL_12_COMMAND_VERSION;
      if (operation.keepsMarks === true) return LEVEL_9_COMMAND_VERSION;
      if (operation.isOfMachine === true) return LEVEL_8_COMMAND_VERSION;
      if (operation.ttlMs !== undefined || operation.keepTtl === true) return LEVEL_3_COMMAND_VERSION;
      return operation.lease === 0 ? COMMAND_VERSION : LEASE_COMMAND_VERSION;
    case 'range':
      return operation.withTtl === true ? LEVEL_3_COMMAND_VERSION : COMMAND_VERSION;
    case 'txn': {
      const ofCompares = operation.compares.some(isOfVersion3) ? LEVEL_3_COMMAND_VERSION : COMMAND_VERSION;
      return operation.failure.reduce(higherVersion, operation.success.reduce(higherVersion, ofCompares));
    }
    case 'deleteRange':
      return operation.sparesReserved === true ? LEVEL_4_COMMAND_VERSION : COMMAND_VERSION;
    case 'compact':
      return COMMAND_VERSION;
    case 'leaseGrant':
      return operation.isExact === true || operation.isPermit === true
        ? LEVEL_3_COMMAND_VERSION
        : LEASE_COMMAND_VERSION;
    case 'keyCheckpoint':
      return LEVEL_4_COMMAND_VERSION;
    case 'call':
      return operation.effect === undefined ? LEVEL_3_COMMAND_VERSION : LEVEL_4_COMMAND_VERSION;
    case 'leaseRevoke':
    case 'leaseExpire':
    case 'leaseKeepAlive':
    case 'leaseList':
      return LEASE_COMMAND_VERSION;
    default:
      return LEVEL_3_COMMAND_VERSION;
  }
}

function higherVersion(version: number, operation: Operation): number {
  return Math.max(version, versionOf(operation));
}

function isOfVersion3({ isNumeric, relation }: Compare): boolean {
  return isNumeric === true || relation === 'atLeast' || relation === 'atMost';
}
