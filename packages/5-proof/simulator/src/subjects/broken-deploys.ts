import { isFlotillaError } from '@flotilla/errors';
import { type AnyMachine, type Commands, defineMachine, type Machine, type Queries } from '@flotilla/machine/internal';
import type { Prng } from '@flotilla/runtime/virtual';
import type { SimulatedCluster } from '../world/simulated-cluster.js';

const BROKEN = 'BrokenDeploy';
/** How long one deploy is the current one (virtual ms). */
const DEPLOY_MS = 6_000;

/**
 * Deploys broken code and takes it back. A member gets the current deploy whenever a fault restarts it. No broken
 * variant can run a command, so the model stays as it is, and all timers must still run afterwards.
 */
export class BrokenDeploys {
  readonly #variants: readonly AnyMachine[];
  /** The members whose process has a broken variant. */
  readonly #affected = new Set<string>();
  #current: (() => AnyMachine | undefined) | undefined;

  constructor(machine: AnyMachine) {
    let isDefined = false;
    const fail = (): never => {
      throw Object.assign(new Error('this deploy is broken'), { name: BROKEN, stack: '' });
    };
    const { initial, commands, queries } = machine as Machine<object, Commands<object>, Queries<object>>;
    this.#variants = [
      // A new instance fails too, or it would be stored in a version that is taken back.
      defineMachine({ previous: machine, migrate: fail, initial: () => (isDefined ? fail() : {}), commands, queries }),
      defineMachine({ initial, commands: {}, queries }),
    ];
    isDefined = true;
  }

  begin({ director }: SimulatedCluster, prng: Prng): void {
    const deploys = [undefined, ...this.#variants];
    const first = prng.integer(0, deploys.length);
    this.#current = () => deploys[(first + Math.floor(director.now() / DEPLOY_MS)) % deploys.length];
  }

  /** The code for a process that starts now; undefined if the current deploy is sound. */
  variantFor(node: string): AnyMachine | undefined {
    const variant = this.#current?.();
    if (variant === undefined) this.#affected.delete(node);
    else this.#affected.add(node);
    return variant;
  }

  /** From now on, processes start with sound code. */
  end(): void {
    this.#current = undefined;
  }

  /** Restarts the members that still have broken code. */
  async takeBack({ nodes }: SimulatedCluster): Promise<void> {
    for (const [name, node] of nodes) {
      if (!this.#affected.has(name) || node.runtime === undefined) continue;
      await node.stop();
      await node.start();
    }
  }
}

/** Whether a broken deploy has refused a call, which then changed nothing. */
export function isFromBrokenDeploy(error: unknown): boolean {
  if (isFlotillaError(error, 'InvalidArgument')) return error.details.argument === 'name';
  return error instanceof Error && error.name === BROKEN;
}
