import type { ClusterNode, ClusterNodeOptions, StateMachine } from '@flotilla/cluster';
import { isFlotillaError } from '@flotilla/errors';
import type { Gateway } from '@flotilla/gateway';
import {
  type AnyMachine,
  deploysOf,
  type Instances,
  instancesOf,
  machinesByName,
  storesOfMachines,
} from '@flotilla/machine/internal';
import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';
import { type ApplicationInstance, type ApplicationLife, kvApplicationWith } from '../world/application.js';
import type { LedgerRelease } from './ledger-releases.js';
import type { CheckedProcess } from './rollout.js';
import { simulatedCodeOf } from './simulated-code.js';

/** One process of a member with a typed machine, which takes part in deploys. */
export class LedgerProcess implements ApplicationInstance, CheckedProcess {
  readonly release: LedgerRelease;
  verdict: CheckedProcess['verdict'];
  /** As the program of this member calls them. Undefined until it listens. */
  instances: Instances<AnyMachine> | undefined;
  readonly #server: ApplicationInstance;
  readonly #started: () => void;

  constructor(life: ApplicationLife, release: LedgerRelease) {
    this.release = release;
    const opened = Promise.withResolvers<Gateway['client']>();
    const client: Gateway['client'] = async (call) => (await opened.promise)(call);
    const machines = machinesByName({ machine: release.code });
    const { groups } = storesOfMachines(machines, { client, printsFailures: false });
    const deploys = deploysOf(groups, { client, name: release.name, code: simulatedCodeOf(machines) });
    deploys.accepted.then(
      () => (this.verdict = 'accepted'),
      (error: unknown) => (this.verdict = isFlotillaError(error, 'InvalidConfig') ? error : undefined),
    );
    let ofGateway = client;
    this.#server = kvApplicationWith((given) => ((ofGateway = given), groups)).open({ ...life, relays: true });
    this.#started = () => {
      opened.resolve(ofGateway);
      this.instances = instancesOf(release.code, client, deploys.callerOf(DEFAULT_MACHINE));
    };
  }

  get code(): AnyMachine {
    return this.release.code;
  }

  async startNode(options: ClusterNodeOptions): Promise<ClusterNode> {
    const node = await (this.#server as Required<ApplicationInstance>).startNode(options);
    this.#started();
    return node;
  }

  stateMachine(group: number): StateMachine {
    return this.#server.stateMachine(group);
  }

  async stop(): Promise<void> {
    await this.#server.stop?.();
  }
}
