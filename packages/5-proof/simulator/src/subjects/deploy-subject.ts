import { CanaryWorkload } from '../deploys/canary-workload.js';
import { DeployWorkload } from '../deploys/deploy-workload.js';
import { LedgerProcess } from '../deploys/ledger-process.js';
import { LedgerWorkload } from '../deploys/ledger-workload.js';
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

/** Members with a typed machine, which get a release with a new property, go back, and get a new version. */
export function machineDeploySubject(): Subject {
  const processes = new Map<string, LedgerProcess>();
  let workload: LedgerWorkload;
  return {
    raisesLevelAtOnce: true,
    application: {
      open(life) {
        const process = new LedgerProcess(life, workload.rollout.releaseFor(life.node));
        processes.set(life.node, process);
        return process;
      },
    },
    workload(context) {
      processes.clear();
      return (workload = new LedgerWorkload(context, processes));
    },
  };
}
