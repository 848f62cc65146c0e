// For the other packages of Flotilla only. These names may change in any release.
export {
  callOf,
  decodeReply,
  encodeReply,
  isStaleRun,
  LONG_POLL_MS,
  REMOVAL,
  type Reply,
  STALE_REPLY,
  staleRun,
  storedCallOf,
  TAKES_DELTAS,
} from './calls.js';
export { failureText } from './stored/failure-text.js';
export { decodeHead, encodeHead, type Head, intactHead, NO_HEAD } from './stored/head.js';
export { absentState, type InstanceState, loadState, type ShapedState, stateOf } from './stored/instance-state.js';
export {
  decodeOutboxItem,
  FAILED_PREFIX,
  type Failure,
  intactOutboxItem,
  KEPT_TIMER_PREFIX,
  keyWithSuffix,
  MAILBOX,
  OUTBOX_PREFIX,
  type OutboxItem,
  publicItemOf,
  RECEIPT_PREFIX,
  type StoredOutboxItem,
} from './stored/outbox-format.js';
export { inSlices, SLICE_MS, type Steps } from './stored/steps.js';
export {
  AWAITED_PREFIX,
  END_SUFFIX,
  FAILURES_SUFFIX,
  PART_PREFIX,
  partSuffix,
  type ReadKey,
  REPLY_PREFIX,
  replySuffix,
  saveIdOfPart,
  SAVE_DELETES_UNTIL,
  savePrefix,
  TIMER_PREFIX,
  TRACE_CONTEXT_PREFIX,
  TRACE_SUFFIX,
} from './stored/suffixes.js';
export {
  decodeTimer,
  encodeTimer,
  type EndedWork,
  scheduledCommandOf,
  deployOfTimer,
  takenByTimer,
  type TimerCommand,
  timeOfTimer,
  type TimerNotes,
  timerIdOf,
  versionOfTimer,
  workOfTimer,
} from './stored/timer-format.js';
export { decodeTrace, encodeTrace, failedTimerOf, type TraceRecord } from './stored/trace-format.js';
export { copyOf, copyInSteps } from './values/copy.js';
export { applyDelta, deltaBetween, matchesBetween } from './values/delta.js';
export { type Entries, entriesOf } from './values/entries.js';
export { isEqual } from './values/equality.js';
export { jsonFormOf } from './values/json-form.js';
export {
  DEFERRED_OUTCOME,
  failureOutcome,
  isRefusal,
  isReturned,
  isThrown,
  returned,
  isThrownByCommand,
  settle,
  threw,
  throwIfRefused,
} from './values/outcome.js';
export {
  APPEND,
  applyPatch,
  type Edit,
  ENTRIES,
  ITEMS,
  type Patch,
  piecesOf,
  REPLACE,
  type Splice,
} from './values/patch.js';
export { checkFieldNames, checkState, type Path, StorableCheck } from './values/storable.js';
export { asUser, plainPartsOf, Thrown, thrownBy } from './values/user-errors.js';
export { decodeValue, encodeChecked, encodeForMember, encodeValue } from './values/value-codec.js';
export { type Fields, isContainer, isObject, kindOf, setField } from './values/value-kind.js';
export {
  ARGUMENT_BYTES_MAX,
  ARGUMENTS_LIMIT,
  STATE_BYTES_MAX,
  STATE_LIMIT,
  type ValueLimit,
} from './values/value-limits.js';
export { isLarge, leafSize, sizeOf, SMALL_BYTES_MAX } from './values/value-size.js';
export {
  type FieldPath,
  holderOf,
  isSameField,
  missingFields,
  notePatch,
  savingPatch,
  unnotedFields,
} from './stored/fields.js';
export type { IndexAnswer, IndexAsker, MigrationAnswer } from './calls.js';
export {
  endlessCall,
  isEndlessCall,
  isRefusedForTenants,
  keysInTenants,
  noStateInTenants,
  TENANT_HEAD_FORMAT,
  timeOfRecord,
  WORK_SUFFIX,
} from './stored/tenant-heads.js';
