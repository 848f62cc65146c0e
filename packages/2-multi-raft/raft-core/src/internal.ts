// For the other packages of Flotilla only. These names may change in any release.
export {
  type ChangedConfiguration,
  Changer,
  type ChangeResult,
  type RefusedConfiguration,
} from './conf-change/changer.js';
export { allVoters, confStatesEqual, EMPTY_CONFIGURATION, isJoint } from './conf-change/configuration.js';
export { isPossibleConfState, restoreConfiguration } from './conf-change/restore.js';
export { invariant } from './invariant.js';
export { countWithin, entriesSize, entrySize, payloadSize } from './log/entry-size.js';
export { NO_BYTES } from './log/entry.js';
export { isLocalType, isResponseType, NO_ENTRIES, NO_MESSAGES } from './message/create.js';
export { NUMBER_LIMIT, validateMessage } from './message/validate.js';
export { jointCommittedIndex, jointVoteResult } from './quorum/joint.js';
export { majorityCommittedIndex, majorityVoteResult, type VoteResult } from './quorum/majority.js';
export { ProgressTracker, type Tally } from './tracker/progress-tracker.js';
export { Progress } from './tracker/progress.js';
export { EMPTY_HARD_STATE, EMPTY_SNAPSHOT } from './log/memory-storage.js';
export { asConfChangeV2, encodeConfChange, encodeConfChangeV2 } from './conf-change/codec.js';
