import { type ClusterNode, reportEvent } from '@flotilla/cluster/internal';
import { shown } from '@flotilla/errors/internal';
import type { InstanceAddress } from '../instance/instance-address.js';
import type { FailedTimerWork } from './timer-keeper.js';

declare const console: { error(...parts: unknown[]): void };

/** Tells operators of each timer that has not run, and counts those that are not kept. */
export class FailedTimerLog {
  readonly #node: ClusterNode;
  readonly #prints: boolean;
  /** By machine. */
  readonly #notKept: Map<string, number>;

  /** @param prints False if the member has a log, which gets the events */
  constructor(node: ClusterNode, machines: readonly string[], prints: boolean) {
    this.#node = node;
    this.#prints = prints;
    this.#notKept = new Map(machines.map((machine) => [machine, 0]));
    node.metrics.register(
      'counter',
      'flotilla_machine_timers_not_kept_total',
      'Timers that have thrown and cannot be retried, because too many failed timers were kept already.',
      () => Array.from(this.#notKept, ([machine, value]) => ({ labels: { machine }, value })),
    );
  }

  add({ machine, userKey }: InstanceAddress, { item, isKept, error }: FailedTimerWork): void {
    const { id, name: command, awaitsCode } = item;
    reportEvent(this.#node, { name: 'timer.failed', machine, key: userKey ?? '', command, id, kept: isKept, error });
    if (!isKept) this.#notKept.set(machine, (this.#notKept.get(machine) ?? 0) + 1);
    if (!this.#prints) return;
    // The first argument is a format, so the key must not be in it.
    const timer = `${shown(command)} on ${shown(userKey)} of ${shown(machine)}`;
    if (awaitsCode === true) console.error('flotilla: a timer waits for its code:', `${timer}:`, error);
    else if (!isKept) console.error('flotilla: too many timers have failed, so this one cannot be retried:', timer);
  }
}
