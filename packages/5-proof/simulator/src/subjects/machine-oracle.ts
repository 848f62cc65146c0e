import { isFlotillaError } from '@flotilla/errors';
import { decodeReply, settle } from '@flotilla/machine-format/internal';
import { decodeEntry } from '@flotilla/machine/internal';
import {
  type CallOperation,
  decodeAnswer,
  decodeCommand,
  errorOfAnswer,
  instanceOfHead,
  NO_KEY,
} from '@flotilla/protocol/internal';
import { violated } from '../invariants/invariant.js';
import { callText, type DrawnCall, isSame, type Key, type Outcome, outcomeText } from '../machines/call-outcome.js';
import type { MachineModel } from '../machines/machine-model.js';
import type { Run, RunMark, WatchedMachine } from '../machines/watched-machine.js';
import type { Observation } from '../observation/observation.js';
import { type AppliedEntry, envelopeOf, FirstApplied, sessionCommandKey } from '../observation/session-entry.js';
import { isFromBrokenDeploy } from './broken-deploys.js';
import { OutboxOracle } from './outbox-oracle.js';
import { applyTimerEntry } from './timer-oracle.js';

/** A command, and what is known about it. */
interface Tracked {
  readonly call: DrawnCall;
  /** The run that counts. */
  applied?: number;
  /** The error with which its caller was told that it will never be applied. */
  refusal?: string;
}

/**
 * Checks that the calls of a typed machine are linearizable and applied exactly once. Its methods throw
 * InvariantViolation.
 *
 * It needs no search, because the log gives the order: a run counts from the moment when the first replica applies it.
 * That moment must come once, before the answer, and the caller must get the outcome of that run. A query must get the
 * model's answer at some moment between its start and its end.
 */
export class MachineOracle {
  readonly outbox: OutboxOracle;
  readonly #model: MachineModel;
  readonly #watched: WatchedMachine;
  readonly #clocks: () => readonly number[];
  /** The latest time that the wall clock of any node has shown. */
  #clockMs = 0;
  readonly #firstApplied = new FirstApplied();
  readonly #commands = new Map<number, Tracked>();
  /** For each query in flight: the model's answers since it began. */
  readonly #queries = new Map<DrawnCall, (Outcome | undefined)[]>();
  /** The commands of sessions that the log had. The model skips their retries, as the replicas must. */
  readonly #logged = new Set<string>();

  /** @param clocks The wall clocks of the running nodes */
  constructor(model: MachineModel, clocks: () => readonly number[]) {
    const { watched } = model;
    this.#watched = watched;
    this.#clocks = clocks;
    this.#model = model;
    this.outbox = new OutboxOracle(model, watched);
  }

  /** Call it before the request is sent. */
  begin(call: DrawnCall): void {
    if (call.isCommand) this.#commands.set(call.number, { call });
    else this.#queries.set(call, [this.#model.answer(call)]);
  }

  observe(observation: Observation): void {
    this.#clockMs = Math.max(this.#clockMs, ...this.#clocks());
    for (const entry of this.#firstApplied.of(observation)) this.#applied(entry);
  }

  #applied({ data, answer }: AppliedEntry): void {
    const envelope = envelopeOf(data);
    if (
      envelope === undefined ||
      !('command' in envelope) ||
      answer === undefined ||
      errorOfAnswer(answer) !== undefined
    )
      return;
    const { operation } = decodeCommand(envelope.command);
    if (operation.kind !== 'call' || instanceOfHead(operation.key)?.machine !== this.#watched.name) return;
    if (envelope.kind === 'bare') return this.#appliedForLeader(operation);
    const id = sessionCommandKey(envelope);
    const decoded = decodeAnswer(answer).answer;
    if (decoded.kind !== 'call' || this.#logged.has(id)) return;
    this.#logged.add(id);
    const reply = decodeReply(decoded.result);
    const hasApplied = reply.kind === 'outcomes' && reply.outcomes.length > 0;
    if (hasApplied && operation.effect !== undefined) this.outbox.count(decodeEntry(operation.body));
    for (const mark of reply.kind === 'outcomes' ? reply.outcomes.map(markOf) : [])
      if (mark !== undefined) this.#count(mark);
  }

  #appliedForLeader(operation: CallOperation): void {
    if (operation.effect === undefined) return;
    const key = instanceOfHead(operation.key)?.key ?? NO_KEY;
    const entry = decodeEntry(operation.body);
    this.outbox.count(entry);
    if (!this.outbox.apply(key, entry))
      applyTimerEntry({ model: this.#model, watched: this.#watched, key, clockMs: this.#clockMs }, entry);
    this.#changed(key);
  }

  #count(mark: RunMark): void {
    const tracked = this.#commands.get(mark.call) as Tracked;
    const { call } = tracked;
    if (tracked.applied !== undefined) violated('exactly-once', `${callText(call)} was applied twice`);
    tracked.applied = mark.run;
    this.#model.apply(call, this.#watched.runs.get(mark.run) as Run | Error);
    checkRefusal(tracked);
    this.#changed(call.key);
  }

  #changed(key: Key): void {
    for (const [query, answers] of this.#queries) if (query.key === key) answers.push(this.#model.answer(query));
  }

  /** The caller of a command got the outcome of this run. */
  commandAnswered(call: DrawnCall, { run }: RunMark): void {
    if (this.#commands.get(call.number)?.applied === run) return;
    violated('exactly-once', `${callText(call)} was answered from a run that no replica has applied`);
  }

  /** The caller got what the query returned or threw. */
  queryAnswered(call: DrawnCall, outcome: Outcome): void {
    const what = `${callText(call)} ${outcomeText(outcome)}`;
    const expected = this.#queries.get(call) ?? [];
    this.#queries.delete(call);
    if (expected.some((each) => each === undefined || isSame(each, outcome))) return;
    const texts = new Set((expected as Outcome[]).map(outcomeText));
    violated(
      'linearizability',
      `${what}. With one call at a time, in the order of the log, it ${[...texts].join(' or ')}.`,
    );
  }

  /** The caller got an error of Flotilla. */
  failed(call: DrawnCall, { outcome, code }: { readonly outcome: string; readonly code: string }): void {
    this.#queries.delete(call);
    const tracked = this.#commands.get(call.number);
    if (tracked === undefined || outcome !== 'definite') return;
    tracked.refusal = code;
    checkRefusal(tracked);
  }
}

function checkRefusal({ call, applied, refusal }: Tracked): void {
  if (applied === undefined || refusal === undefined) return;
  violated('exactly-once', `${callText(call)} was applied, but its caller got ${refusal} with the outcome "definite"`);
}

/** Undefined if Flotilla or a broken deploy refused the command. */
function markOf(outcome: Uint8Array): RunMark | undefined {
  try {
    return settle(outcome) as RunMark;
  } catch (error) {
    return isFlotillaError(error) || isFromBrokenDeploy(error) ? undefined : (error as RunMark);
  }
}
