import {
  type Command,
  DIRECTORY_KEYSPACE,
  RECORD_PREFIXES,
  ROLLOUT_KEY,
  toOneByteString,
} from '@flotilla/protocol/internal';

const PREFIXES = Object.values(RECORD_PREFIXES).map(({ deploys }) => deploys);

/** Whether a command only writes the record of a machine's deploys, or that of the rollout. Both stay small. */
export function writesDeployRecord({ keyspace, owner, operation }: Command): boolean {
  if (keyspace !== DIRECTORY_KEYSPACE || owner !== undefined || operation.kind !== 'txn') return false;
  return [...operation.success, ...operation.failure].every((each) => {
    const key = each.kind === 'put' ? toOneByteString(each.key) : '';
    return key === ROLLOUT_KEY || PREFIXES.some((prefix) => key.startsWith(prefix));
  });
}
