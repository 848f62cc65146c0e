import { Prng } from '@flotilla/runtime/virtual';
import { type FilesCall, randomSurvival, type Survival } from '@flotilla/storage/memory';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import type { DiskTrouble } from '../world/simulated-disk.js';
import type { SimulatedNode } from '../world/simulated-node.js';
import { type ActiveFaults, activeFaults } from './active/active-faults.js';
import type { FaultAction } from './fault.js';

/** One action in one cluster, with the steps that faults are made of. `heal` undoes the steps that last. */
export class Injection {
  readonly cluster: SimulatedCluster;
  readonly action: FaultAction;
  readonly active: ActiveFaults;

  constructor(cluster: SimulatedCluster, action: FaultAction) {
    this.cluster = cluster;
    this.action = action;
    this.active = activeFaults(cluster);
  }

  /** The computer that the action targets now, if any. */
  get computer(): SimulatedNode | undefined {
    const { target } = this.action;
    if (target.kind === 'leader') return this.cluster.leader(target.group);
    return target.kind === 'node' ? this.cluster.nodes.get(target.node) : undefined;
  }

  /** A random stream that depends only on the action and the name. */
  prng(name: string): Prng {
    return new Prng(`${name}/${this.action.number}/${this.action.choice}`);
  }

  /** Picks an item with the action's random number. */
  choose<T>(items: readonly T[]): T | undefined {
    return items[Math.floor(this.action.choice * items.length)];
  }

  /** Counts the fault, once per action. */
  readonly tookEffect = (): void => this.active.tookEffect(this.action);

  /** Runs work in the background, and counts the fault if it succeeds. */
  countWhenDone(what: string, work: Promise<unknown>): void {
    this.cluster.background(what, work.then(this.tookEffect));
  }

  onHeal(undo: () => void): void {
    this.active.undoLater(this.action, undo);
  }

  /** Undoes the action, and starts the computers that only it kept down. Idempotent. */
  heal(): void {
    const { active, action } = this;
    active.undo(action);
    active.links.heal(action);
    for (const computer of active.downs.release(action.number)) this.startAgain(computer);
  }

  /** Sets a timer that healing cancels. */
  after(ms: number, then: () => void): void {
    const timer = this.cluster.director.setTimer(ms, then);
    this.onHeal(() => timer.cancel());
  }

  addDiskFault({ disk }: SimulatedNode, fault: Omit<DiskTrouble, 'holder'>): void {
    disk.trouble({ ...fault, holder: this.action.number });
    this.onHeal(() => disk.relieve(this.action.number));
  }

  /** Ends a computer's process, if it has one, and keeps it down. Without `survival`, only the process dies. */
  takeDown(node: SimulatedNode, survival?: Survival): void {
    if (!node.isUp) return;
    this.active.downs.hold(this.action.number, node.name);
    if (survival === undefined) node.kill();
    else node.powerCut(survival);
    this.tookEffect();
  }

  /** Cuts the power of all computers at once, except for `spared`. */
  cutAllPower(spared?: SimulatedNode): void {
    for (const [at, node] of [...this.cluster.nodes.values()].entries()) {
      if (node !== spared) this.takeDown(node, this.survival(at));
    }
  }

  /** Which unsynced data of a computer survives a power cut. `amount` 0: none; 1: all; otherwise a random part. */
  survival(computer = 0): Survival {
    const { amount, number, choice } = this.action;
    if (amount === 0) return 'none';
    if (amount === 1) return 'all';
    const prng = new Prng(`survival/${number}/${computer}/${choice}`);
    return randomSurvival(() => prng.float());
  }

  /** Cuts the power during the first disk call that matches `when`, even after a restart. */
  crashAtDiskCall(node: SimulatedNode, when: (call: FilesCall) => boolean, survival: Survival): void {
    let crashed = false;
    this.addDiskFault(node, {
      fault: (call) => {
        if (crashed || !when(call)) return undefined;
        crashed = true;
        const { life } = node;
        this.cluster.director.nextTurn(() => {
          if (node.life === life) this.takeDown(node, survival);
        });
        return { kind: 'crash', when: 'during' };
      },
    });
  }

  /** Starts a computer, unless a fault keeps it down. */
  startAgain(computer: string): void {
    if (this.active.downs.isHeld(computer)) return;
    const node = this.cluster.nodes.get(computer);
    // The node that ran without the disk is lost when the disk returns.
    if (node !== undefined) this.cluster.background(`start of ${computer}`, node.start());
  }
}
