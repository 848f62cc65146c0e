import type { StateMachine } from '@flotilla/cluster';
import type { Application } from '../world/application.js';

/** The error of a state machine that was broken on purpose. */
export class InjectedFailure extends Error {
  override readonly name = 'InjectedFailure';
}

/**
 * How a replica fails. `always`: whatever its state. `until-restored`: with its present state. `once`: only the next
 * time.
 */
export type Breakage = 'always' | 'until-restored' | 'once';

/** Makes chosen state machines of an application throw. */
export class BrokenMachines {
  /** By `computer/group`, where either may be `*`. */
  readonly #broken = new Map<string, Breakage>();

  break(computer: string, group: number | '*', how: Breakage): void {
    this.#broken.set(`${computer}/${group}`, how);
  }

  mendAll(): void {
    this.#broken.clear();
  }

  /** Whether a replica could never work there. */
  isHopeless(computer: string, group: number): boolean {
    return keysOf(computer, group).some((key) => this.#broken.get(key) === 'always');
  }

  /** The same application, with machines that can be broken. */
  wrap(application: Application): Application {
    return {
      ...application,
      open: (life) => {
        const instance = application.open(life);
        return { ...instance, stateMachine: (group) => this.#patch(instance.stateMachine(group), life.node, group) };
      },
    };
  }

  /** It patches the object instead of wrapping it, because the node looks for further members. */
  #patch(machine: StateMachine, computer: string, group: number): StateMachine {
    const [apply, restore] = [machine.apply.bind(machine), machine.restore.bind(machine)];
    const own = `${computer}/${group}`;
    const failure = (): Error => new InjectedFailure(`group ${group} is broken on ${computer}`);
    machine.apply = (commands) => {
      if (!keysOf(computer, group).some((key) => this.#broken.has(key))) return apply(commands);
      if (this.#broken.get(own) === 'once') this.#broken.delete(own);
      throw failure();
    };
    machine.restore = async (chunks) => {
      if (this.isHopeless(computer, group)) throw failure();
      await restore(chunks);
      this.#broken.delete(own);
    };
    return machine;
  }
}

function keysOf(computer: string, group: number): string[] {
  return [`${computer}/${group}`, `${computer}/*`, `*/${group}`];
}
