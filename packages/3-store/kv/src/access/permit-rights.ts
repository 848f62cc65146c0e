// The next holder of a lock ends the permits of the former one, which may be in any keyspace (docs/internals/store.md).
import { type Command, NOBODY, type PutOperation, reservedKindOf, toOneByteString } from '@flotilla/protocol/internal';

const RECORD = /(?:^| )[rw] (\d+)$/;

export function revokesPermit({ owner, operation }: Command): boolean {
  return owner === NOBODY && operation.kind === 'leaseRevoke';
}

/**
 * Stands for the revocation of a permit in a keyspace where the token has no grant, and changes nothing. Like the
 * revocation, it fails with LeaseExpired once the permit has ended. Until then it fails with InvalidArgument, because
 * it grants a lease that exists.
 */
export function permitCheck<C extends Command>(command: C, lease: number): C {
  const operation = { kind: 'leaseGrant', lease, ttlMs: 5_000, isPermit: true } as const;
  return { ...command, guard: { lease, needsKey: false }, operation };
}

/** If a put writes the record of a permit: the keyspace in which the next holder would revoke that. */
export function recordedKeyspace(keyspace: number, { key, value }: PutOperation): number | undefined {
  const [, named] = (reservedKindOf(keyspace, key) === 'permit' && RECORD.exec(toOneByteString(value))) || [];
  return named === undefined ? undefined : Number(named);
}

/** The keyspaces of the permits that a command revokes or records. */
export function keyspacesOfPermits(command: Command): number[] {
  const { keyspace, operation } = command;
  if (operation.kind === 'txn') {
    const members = [...operation.success, ...operation.failure];
    return members.flatMap((member) => keyspacesOfPermits({ keyspace, operation: member }));
  }
  if (revokesPermit(command)) return [keyspace];
  const recorded = operation.kind === 'put' ? recordedKeyspace(keyspace, operation) : undefined;
  return recorded === undefined ? [] : [recorded];
}
