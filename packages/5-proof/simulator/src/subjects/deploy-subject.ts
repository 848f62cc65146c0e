import { CanaryWorkload } from '../deploys/canary-workload.js';
import { DeployWorkload } from '../deploys/deploy-workload.js';
import { MistakeWorkload } from '../deploys/mistake-workload.js';
import type { Release } from '../deploys/releases.js';
import type { Subject } from './subject.js';
import { tenantSubject } from './tenant-subject.js';

/** Members with tenants, which get one release after another. It needs Node or Deno. */
export function deploySubject(releases?: readonly Release[]): Promise<Subject> {
  // A run creates its workload before it starts a process.
  let workload: DeployWorkload;
  return tenantSubject({
    releaseFor: ({ node }) => workload.rollout.releaseFor(node).code,
    workload: (context, members) => (workload = new DeployWorkload(context, members, releases)),
  });
}

/** The same with releases that throw or are taken back, and with tenants that are restored from backups. */
export function mistakeSubject(): Promise<Subject> {
  let workload: MistakeWorkload;
  return tenantSubject({
    releaseFor: ({ node }) => workload.rollout.releaseFor(node).code,
    workload: (context, members) => (workload = new MistakeWorkload(context, members)),
  });
}

/** The same with a destructive release, which is held to one group and then withdrawn. */
export function canarySubject(): Promise<Subject> {
  let workload: CanaryWorkload;
  return tenantSubject({
    releaseFor: ({ node }) => workload.rollout.releaseFor(node).code,
    workload: (context, members) => (workload = new CanaryWorkload(context, members)),
  });
}
