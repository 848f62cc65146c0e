// A team must be able to delete the customers of a database that its program no longer has. That needs no code.
import { okResult } from '@flotilla/cluster/internal';
import type { CallRequest } from '@flotilla/kv/internal/endpoint';
import type { TenantWork } from '@flotilla/machine/internal';
import { returned } from '@flotilla/machine-format/internal';
import { resultOf } from '../leader/batches.js';
import type { ChangeProposer } from '../leader/change-proposer.js';
import type { TenantAddress } from '../leader/jobs.js';
import { changedMeanwhile, instanceOf } from '../leader/prepared-tenant.js';
import { checkLeads, type TenantMember } from '../tenant-member.js';

/** Removes a tenant of a database that this member lacks, and resolves to the answer. */
export async function removeRetiredTenant(
  { node, replicas, signal }: TenantMember,
  { proposer, work }: { readonly proposer: ChangeProposer; readonly work: TenantWork },
  { group, key }: TenantAddress,
  { session }: CallRequest,
): Promise<Uint8Array> {
  checkLeads(node, group);
  const replica = await replicas.caughtUp(node, group, signal);
  await node.readIndex(group, { signal });
  if (replica.large.isUnfinished(key)) await proposer.finish(replica, key);
  replica.directory.checkOwns(key);
  const known = session && replicas.knownResult(group, session);
  if (known !== undefined) return known;
  const record = replica.directory.get(key);
  const command = resultOf([returned(record !== undefined)]);
  const entry = { kind: record === undefined ? 'confirm' : 'remove', key, base: record?.version ?? 0 } as const;
  const requests = session === undefined ? [] : [{ ...session, command }];
  const payload = { requests, work: work.removalOf(instanceOf({ group, key, replica })) };
  if (!(await proposer.propose(group, entry, payload))) throw changedMeanwhile();
  return okResult(command);
}
