import type { MachinesReport } from '@flotilla/kv/internal/endpoint';
import { type Steps, timeOfTimer } from '@flotilla/machine-format/internal';
import { machineOfStored } from '../instance/instance-address.js';
import { AT_ONCE, storedTimers, type TimerIndex } from './timer-index.js';

/** An election or a burst makes timers late by less (ms). */
const OVERDUE_MS = 10_000;

export type Overdue = MachinesReport['overdue'];

/** Counts the timers that should have run a while ago, by machine. */
export function* overdueTimers(indexes: readonly TimerIndex[], nowMs: number): Steps<Overdue> {
  const untilMs = nowMs - OVERDUE_MS;
  const found = new Map<string, Overdue[number]>();
  for (const index of indexes) {
    for (const [key, reason] of index.candidatesDueAt(untilMs)) {
      const machine = machineOfStored(key);
      let [timers, lateMs] = [0, 0];
      for (const id of storedTimers(index.store, key)) {
        const atMs = timeOfTimer(id);
        if (atMs > untilMs) break;
        // A timer without a time has no age. It is overdue if something holds it up.
        if (atMs !== AT_ONCE) lateMs ||= Math.round(nowMs - atMs);
        if (atMs !== AT_ONCE || reason !== undefined) timers++;
      }
      if (machine !== undefined && timers > 0) {
        const known = found.get(machine);
        found.set(machine, {
          machine,
          timers: timers + (known?.timers ?? 0),
          lateMs: Math.max(lateMs, known?.lateMs ?? 0),
          reason: known?.reason ?? reason ?? null,
        });
      }
      yield;
    }
  }
  return [...found.values()];
}
