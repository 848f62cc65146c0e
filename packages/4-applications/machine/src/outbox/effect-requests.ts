// What members ask each other about effects.
import { blob, type Codec, flag, oneOf, optional, struct, union, utf8, varint } from '@flotilla/bytes/internal';
import { RequestId, type RequestKind } from '@flotilla/cluster/internal';
import type { AttemptEnd } from './effect-item.js';
import { FAILURE_WITH_DETAILS, VALUE } from './receipt-format.js';

/** An effect, by the key of its instance's head and its suffix, and the process that may run it. */
export interface EffectOfRunner {
  readonly to: Uint8Array;
  readonly suffix: string;
  readonly runner: string;
}

export interface AttemptReport extends EffectOfRunner {
  readonly attempt: number;
  readonly end: AttemptEnd;
}

/** `busy`: the process runs the effect, or may still start it. `idle`: it does neither. `gone`: it has ended. */
export type RunnerStatus = 'busy' | 'idle' | 'gone';

/** What a member tells of the effects with one name and a `concurrency`. */
export interface SlotUse {
  readonly name: string;
  readonly running: number;
  /** Its place in the line for the next slot; 0 if it wants none. */
  readonly ticket: number;
}

const TEXT = utf8();
const EFFECT = { to: blob(), suffix: TEXT, runner: TEXT };
const END: Codec<AttemptEnd> = union('end of an attempt', {
  returned: [1, { result: VALUE, trace: optional(TEXT) }],
  threw: [2, { error: FAILURE_WITH_DETAILS, stack: TEXT, timedOut: flag, pauseMs: optional(varint) }],
  stopped: [3, {}],
  returnedWithDetails: [4, { result: VALUE, trace: optional(TEXT), resultLost: flag, hasWritten: flag }],
  cutOff: [5, {}],
  waitsForTenant: [6, { error: FAILURE_WITH_DETAILS, timedOut: flag, pauseMs: varint }],
});
const SLOT_USE = struct<SlotUse>({ name: TEXT, running: varint, ticket: varint });

export const ATTEMPT_STATUS: RequestKind<EffectOfRunner, RunnerStatus> = {
  id: RequestId.AttemptStatus,
  name: 'ask whether an effect is running',
  question: struct<EffectOfRunner>(EFFECT),
  answer: oneOf('status of a runner', ['busy', 'idle', 'gone']),
};

/** The answer says whether the attempt counted. A repeat of the request does not. */
export const RECORD_ATTEMPT: RequestKind<AttemptReport, boolean> = {
  id: RequestId.RecordAttempt,
  name: 'record the attempt of an effect',
  question: struct<AttemptReport>({ ...EFFECT, attempt: varint, end: END }),
  answer: flag,
};

export const EFFECT_SLOTS: RequestKind<SlotUse, SlotUse> = {
  id: RequestId.EffectSlots,
  name: 'exchange the use of the slots of an effect',
  question: SLOT_USE,
  answer: SLOT_USE,
};
