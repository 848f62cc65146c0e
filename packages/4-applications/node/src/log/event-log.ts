import type { ClusterEvent } from '@flotilla/cluster';
import type { Runtime, Timer } from '@flotilla/runtime';
import type { Logger } from './logger.js';

/** Events that are logged as warnings. */
const WARNING_EVENTS: ReadonlySet<string> = new Set<ClusterEvent['name']>([
  'group.stopped',
  'group.files_kept',
  'repair.deferred',
  'catalog.save_failed',
  'snapshot.failed',
  'snapshot.commands_slowed',
  'peer.refused',
  'join.attempt_failed',
  'founding.waiting',
  'storage.copied',
  'epoch.persist_failed',
  'storage.full',
  'storage.renewed',
  'storage.damaged',
  'effect.failed',
  'effect.parked',
  'effect.result_changed',
  'message.refused',
  'timer.failed',
  'tenant.slow_call',
  'tenant.sql_error',
]);

/** Events of groups are counted for this long, from the first of a name on (ms). */
const WINDOW_MS = 10_000;
/** So many of one name get a line each. A cluster with the default number of groups stays below it. */
const LINES_MAX = 48;
/** Groups that a summary names. */
const GROUPS_NAMED = 10;

/** The events of one name in one window. */
interface Window {
  linesLeft: number;
  /** Those without a line. */
  times: number;
  readonly groups: Set<number>;
  readonly timer: Timer;
}

/**
 * Logs the events of a node. What happens to very many groups at once, as at a start, is summed up in `event.repeated`,
 * and the single events are only logged for debugging.
 */
export class EventLog implements Disposable {
  readonly #logger: Logger;
  readonly #runtime: Pick<Runtime, 'setTimer'>;
  readonly #windows = new Map<string, Window>();
  #isClosed = false;

  constructor(logger: Logger, runtime: Pick<Runtime, 'setTimer'>) {
    this.#logger = logger;
    this.#runtime = runtime;
  }

  log({ name, ...fields }: ClusterEvent): void {
    if (!('group' in fields) || this.#isClosed) return this.#logger[levelOf(name)](name, fields);
    const window = this.#windows.get(name) ?? this.#open(name, LINES_MAX);
    if (window.linesLeft-- > 0) return this.#logger[levelOf(name)](name, fields);
    window.times++;
    window.groups.add(fields.group);
    this.#logger.debug(name, fields);
  }

  #open(name: string, linesLeft: number): Window {
    const timer = this.#runtime.setTimer(WINDOW_MS, () => {
      this.#close(name, window);
      // A flood that goes on gets no further lines.
      if (window.times > LINES_MAX) this.#open(name, 0);
    });
    const window: Window = { linesLeft, times: 0, groups: new Set(), timer };
    this.#windows.set(name, window);
    return window;
  }

  #close(name: string, { times, groups, timer }: Window): void {
    timer.cancel();
    this.#windows.delete(name);
    if (times === 0) return;
    const first = [...groups].sort((a, b) => a - b).slice(0, GROUPS_NAMED);
    this.#logger[levelOf(name)]('event.repeated', { of: name, times, groups: groups.size, first });
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    for (const [name, window] of this.#windows) this.#close(name, window);
  }
}

function levelOf(name: string): 'warn' | 'info' {
  return WARNING_EVENTS.has(name) ? 'warn' : 'info';
}
