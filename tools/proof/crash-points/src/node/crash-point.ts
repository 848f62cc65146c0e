import type { FilesCall, FilesFault } from '@flotilla/storage/memory';
import { survivalNamed, type SurvivalName } from '../survival/survivals.js';
import type { CrashCluster } from './crash-cluster.js';

/** A step of a computer: a storage call or an event. Steps are counted from the start of a scenario's body. */
export interface Step {
  readonly computer: string;
  readonly kind: 'call' | 'event';
  readonly number: number;
}

/** The moment of the crash relative to its step. An event has no duration, so `before` is used for it. */
export type Moment = 'before' | 'during' | 'after';

/** A crash of one computer. */
export interface CrashPoint {
  readonly step: Step;
  readonly when: Moment;
  readonly survival: SurvivalName;
  /**
   * The computer crashes three more times during its recovery, each time after this many storage calls. `undefined`:
   * only one crash.
   */
  readonly second?: number | undefined;
}

/** Number of crashes during the recovery. */
const REPEATED = 3;

/**
 * Counts the steps of all computers from now on. `visit` is called before each step and can return a fault for a
 * storage call.
 */
export function watchSteps(run: CrashCluster, visit: (step: Step, text: string) => FilesFault | void): () => void {
  for (const { name: computer, disk } of run.cluster.nodes.values()) {
    let calls = 0;
    disk.onCall = ({ operation, path }: FilesCall) =>
      visit({ computer, kind: 'call', number: ++calls }, `${operation} ${path}`) ?? undefined;
  }
  const events = new Map<string, number>();
  run.onEvent = (computer, text) => {
    const number = (events.get(computer) ?? 0) + 1;
    events.set(computer, number);
    visit({ computer, kind: 'event', number }, text);
  };
  return () => {
    run.onEvent = undefined;
    for (const { disk } of run.cluster.nodes.values()) disk.onCall = undefined;
  };
}

/**
 * Crashes a computer at a point. `fired` returns the step at which it crashed, or `undefined` if it has not crashed
 * yet.
 */
export function armCrash(run: CrashCluster, point: CrashPoint): { readonly fired: () => string | undefined } {
  let text: string | undefined;
  let callsSince = 0;
  let repeated = 0;
  const { computer } = point.step;
  const crash = (): void => run.crash(computer, survivalNamed(point.survival));
  watchSteps(run, (step, what) => {
    if (step.computer !== computer) return undefined;
    if (text !== undefined) {
      if (step.kind === 'event' || ++callsSince !== point.second || ++repeated > REPEATED) return undefined;
      callsSince = 0;
      crash();
      return undefined;
    }
    if (step.kind !== point.step.kind || step.number !== point.step.number) return undefined;
    text = what;
    return crashAt(point.when, crash);
  });
  return { fired: () => text };
}

/**
 * `before`: crashes now. `during`: the call takes effect, but nothing after it. `after`: the call completes, but the
 * node does not see its result.
 */
function crashAt(when: Moment, crash: () => void): FilesFault | undefined {
  if (when === 'before') {
    crash();
    return undefined;
  }
  if (when === 'during') return { kind: 'wait', until: Promise.resolve().then(crash) };
  // From now on the disk does not answer. The rest of the computer stops before anything else happens.
  void afterTurns(8).then(crash);
  return { kind: 'crash', when: 'after' };
}

async function afterTurns(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn++) await undefined;
}
