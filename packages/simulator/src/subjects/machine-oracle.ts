import { decodeCommand, errorOfAnswer, SHARDED_KEYSPACE } from '@flotilla/kv/internal/protocol';
import { decodeCall, decodeValue } from '@flotilla/machine/internal';
import { violated } from '../invariants/invariant.js';
import {
  callText,
  type DrawnCall,
  isSame,
  type MachineModel,
  type Outcome,
  outcomeText,
} from '../machines/machine-model.js';
import type { Observation } from '../observation/observation.js';
import { type AppliedEntry, envelopeOf, FirstApplied, sessionCommandKey } from '../observation/session-entry.js';

/** A command, and what is known about it. */
interface Tracked {
  readonly call: DrawnCall;
  /** What the model answered when the command was first applied. */
  applied?: Outcome;
  /** The error with which its caller was told that it will never be applied. */
  refusal?: string;
}

/**
 * Checks that the calls of a typed machine are linearizable and applied exactly once. Its methods throw
 * InvariantViolation.
 *
 * It needs no search, because the log gives the order: the model runs each command at the moment when the first replica
 * applies it. That moment must come once, before the answer, and the caller must get the model's outcome. A query must
 * get the model's answer at some moment between its start and its end.
 */
export class MachineOracle {
  readonly #model: MachineModel;
  readonly #firstApplied = new FirstApplied();
  readonly #commands = new Map<number, Tracked>();
  /** For each query in flight: the model's answers since it began. */
  readonly #queries = new Map<DrawnCall, (Outcome | undefined)[]>();
  /** The commands of sessions that the log had. The model skips their retries, as the replicas must. */
  readonly #logged = new Set<string>();

  constructor(model: MachineModel) {
    this.#model = model;
  }

  /** Call it before the request is sent. */
  begin(call: DrawnCall): void {
    if (call.isCommand) this.#commands.set(call.number, { call });
    else this.#queries.set(call, [this.#model.answer(call)]);
  }

  observe(observation: Observation): void {
    for (const entry of this.#firstApplied.of(observation)) this.#applied(entry);
  }

  #applied({ group, data, answer }: AppliedEntry): void {
    const envelope = envelopeOf(data);
    if (envelope?.kind !== 'command' && envelope?.kind !== 'bare') return;
    if (answer === undefined || errorOfAnswer(answer) !== undefined) return;
    const { keyspace, operation } = decodeCommand(envelope.command);
    if (operation.kind !== 'call' || keyspace !== SHARDED_KEYSPACE) return;
    if (envelope.kind === 'command') {
      const id = sessionCommandKey(group, envelope);
      if (this.#logged.has(id)) return;
      this.#logged.add(id);
    }
    const { args, timeMs, seed } = decodeCall(operation.body);
    const tracked = this.#commands.get((decodeValue(args) as unknown[]).at(-1) as number) as Tracked;
    const { call } = tracked;
    if (tracked.applied !== undefined) violated('exactly-once', `${callText(call)} was applied twice`);
    tracked.applied = this.#model.apply(call, { now: timeMs, seed });
    checkRefusal(tracked);
    for (const [query, answers] of this.#queries) if (query.key === call.key) answers.push(this.#model.answer(query));
  }

  /** The caller got what the user's function returned or threw. */
  answered(call: DrawnCall, outcome: Outcome): void {
    const what = `${callText(call)} ${outcomeText(outcome)}`;
    const answers = this.#queries.get(call);
    this.#queries.delete(call);
    const applied = this.#commands.get(call.number)?.applied;
    if (call.isCommand && applied === undefined) violated('exactly-once', `${what}, but no replica has applied it`);
    const expected = answers ?? [applied];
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
