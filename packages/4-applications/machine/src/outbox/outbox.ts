import type { ClusterNode, Peers } from '@flotilla/cluster/internal';
import { notReady } from '@flotilla/errors/internal';
import type { KvGroups } from '@flotilla/kv';
import type { Runtime } from '@flotilla/runtime';
import type { MemberDeploys } from '../deploys/member-deploys.js';
import type { Effects } from '../machine-types.js';
import type { Leadership } from '../leader/leadership.js';
import type { Proposer } from '../leader/proposer.js';
import type { MachinesByName } from '../named-machines.js';
import type { CheckedClock } from '../replica/checked-clock.js';
import type { InOwnContext, JobQueues } from '../replica/job-queues.js';
import type { KeyWalks } from '../replica/key-walks.js';
import type { MemberCode } from '../replica/member-code.js';
import type { RunMeter } from '../replica/run-meter.js';
import type { Tracing } from '../replica/tracing.js';
import { Attempts } from './attempts.js';
import { Courier } from './courier.js';
import { EffectCode } from './effect-code.js';
import { EffectRunner } from './effect-runner.js';
import { FailureExpiry } from './failure-expiry.js';
import { FailurePrinter } from './failure-printer.js';
import { MailRouter } from './mail-requests.js';
import { OutboxKeeper } from './outbox-keeper.js';
import { OutboxMonitor, printFailure } from './outbox-monitor.js';
import type { OwnInstanceParts } from './own-instance.js';
import { haveEffects } from './paused-work.js';
import { Recorder } from './recorder.js';

export interface OutboxOptions {
  /**
   * Whether effects that throw, and messages that are refused without a `failed` command, go to the console (default
   * true).
   */
  readonly printsFailures?: boolean;
  /** Run in place of the effects with their names. */
  readonly standIns?: Effects | undefined;
  /** The member's client of its own cluster. Without it, effects cannot call their instances. */
  readonly client?: OwnInstanceParts['client'] | undefined;
  /** The module `@opentelemetry/api`. Without it, no span is made and no trace context is stored. */
  readonly openTelemetry?: OwnInstanceParts['openTelemetry'];
}

interface OutboxParts {
  readonly node: ClusterNode;
  readonly peers: Peers;
  readonly runtime: Runtime;
  readonly groups: KvGroups;
  readonly machines: MachinesByName;
  readonly jobs: JobQueues;
  readonly walks: KeyWalks;
  readonly inOwnContext: InOwnContext;
  readonly clock: CheckedClock;
  readonly members: MemberCode;
  readonly deploys: () => MemberDeploys | undefined;
  readonly tracing: Tracing;
  readonly meter: RunMeter;
  readonly leadership: Leadership;
  /** @throws {FlotillaError} NotReady while the group may not log changes */
  readonly proposerFor: (group: number) => Proposer;
}

export interface Outbox {
  readonly keeper: OutboxKeeper;
  readonly attempts: Attempts;
  readonly monitor: OutboxMonitor;
  readonly expiry: FailureExpiry;
  readonly printer: FailurePrinter | undefined;
}

/** Puts together the parts of a member that run effects and messages. */
export function outboxOf(parts: OutboxParts, options: OutboxOptions): Outbox {
  const { standIns, printsFailures = true, client = noClient, openTelemetry } = options;
  const { node, runtime, machines } = parts;
  const router = new MailRouter(parts);
  const recorder = new Recorder({
    ...parts,
    router,
    onFailed(address, failed, stack) {
      monitor.failed(address, failed.item);
      if (printsFailures && failed.isUnheard) printFailure(address, failed.item, stack);
    },
  });
  const attempts = new Attempts({ ...parts, router, recorder });
  const printer = printsFailures ? new FailurePrinter(runtime) : undefined;
  const effects = new EffectRunner({
    ...parts,
    recorder,
    attempts,
    code: new EffectCode({ ...parts, printer, client, openTelemetry }, standIns),
  });
  const courier = new Courier({ ...parts, router, recorder });
  const keeper = new OutboxKeeper({
    ...parts,
    hasEffects: haveEffects(machines),
    mayStartEffects: () => attempts.mayStart,
    onHold: (owner) => attempts.yieldToImport(owner),
    work: {
      effect: (turn) => effects.run(turn),
      message: (turn) => courier.send(turn),
      receipt: (turn) => courier.dropReceipts(turn),
    },
  });
  const monitor: OutboxMonitor = new OutboxMonitor(keeper, runtime, node.metrics, [...machines.keys()]);
  const expiry = new FailureExpiry({ ...parts, keeper });
  return { keeper, attempts, monitor, printer, expiry };
}

function noClient(): never {
  throw notReady('this member has no client of its own cluster, so an effect cannot call its instance');
}
