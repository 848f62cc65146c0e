import { HistoryRecorder, type Operation } from '@flotilla/linearizability';
import type { Answer, Request } from './operation.js';

/** Number of operations by outcome. */
export interface Outcomes {
  ok: number;
  /** Definitely not applied. */
  failed: number;
  indeterminate: number;
}

/** All requests and answers of the clients in a round. */
export class Ledger {
  readonly recorder: HistoryRecorder<Request, Answer> = new HistoryRecorder({ now: () => performance.now() });
  readonly outcomes: Outcomes = { ok: 0, failed: 0, indeterminate: 0 };
  /** Values whose write was reported as definitely not applied. Nobody may ever read one. */
  readonly refused: Map<string, string> = new Map();
  /** Values whose write was acknowledged, with their keys. */
  readonly acknowledged: Map<string, string> = new Map();
  /** The group of each key, if known. */
  readonly groups: Map<string, number> = new Map();
  /** Errors that should never occur between a client and a server. */
  readonly complaints: string[] = [];

  /** The recorded operations in the order of their calls. */
  history(): readonly Operation<Request, Answer>[] {
    return this.recorder.history();
  }
}
