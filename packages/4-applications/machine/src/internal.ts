// For the other packages of Flotilla only. These names may change in any release.
export { checkMachine, checkStandIns, effectNamesOf, isMachine, versionsOf } from './define-machine.js';
export { instancesOf } from './instances.js';
export { groupsThatDeferCalls } from './migrations/logged-calls.js';
export { memberChangesOf } from './member-changes.js';
export { memberOf } from './member.js';
export type { CallDispatcher } from './call-dispatcher.js';
export { dispatcherOf, groupsOfMachine, storesOfMachines } from './stores.js';
export { type MachinesByName, machinesByName } from './named-machines.js';
export type { Commands, Effects, Queries } from './machine-types.js';
export { argumentsOf } from './instance/arguments.js';
export { type ChangeEntry, decodeEntry, type Put } from './instance/change-entry.js';
export { parametersInText } from './instance/parameters.js';
export { runContext } from './instance/run-context.js';
export { decodeValue, encodeForMember, isEqual } from '@flotilla/machine-format/internal';
export { checkName, EFFECT_PREFIX, isItemId, messageOf } from './outbox/outgoing.js';
export { failureOf } from './instance/failure.js';
export type { PendingWork } from './replica/pending-work.js';
export { AddedFields } from './instance/added-fields.js';

// For databases.
export { DATABASE, databaseMachine, isDatabase } from './databases/database.js';
export { addressOf, addressOfStored, type InstanceAddress } from './instance/instance-address.js';
export { digestOf } from './replica/followed-results.js';
export { LongPolls, pauseAfter, type Poll, type Round } from './replica/long-polls.js';
export {
  type CommandOrigin,
  ActionRecorder,
  type WorkFacts,
  type RecordedActions,
} from './databases/action-recorder.js';
export type { RanBatch, RanCall } from './databases/replayed-code.js';
export {
  decodeSavedWork,
  encodeKeys,
  type RestoreOutcome,
  restoreReportOf,
  type SavedWork,
  SAVED_WORK_BYTES_MAX,
} from './databases/saved-work.js';
export { restoredTimers } from './databases/restored-timers.js';
export { deleteWork, writerOfWork } from './databases/stored-work.js';
export type { DatabaseHandler, TenantQueue } from './databases/tenant-route.js';
export { type Replayed, TenantWork } from './databases/tenant-work.js';
export type { StoredInstance } from './outbox/outbox-keeper.js';
export { dueTimers } from './timers/timer-index.js';
export type { EffectCall, Linked, MessageTo, TimerCall } from './typed-links.js';
export { waitAfter } from './timers/timer-waits.js';
export { leads } from './leader/leadership.js';

// For deploys.
export { definingFilesOf, filesCalling } from './defining-files.js';
export { CanaryCounts } from './deploys/canary-counts.js';
export type { ClientSource, DeployMember } from './deploys/deploy-member.js';
export {
  type DeployRecord,
  hasNewMigrations,
  isNewDeploy,
  newMigrationsOf,
  recordedMigrationsOf,
  withDeploy,
} from './deploys/deploy-record.js';
export type { CallOrigin, Deploys } from './deploys/deploys.js';
export type { FileFitness } from './deploys/leader-fitness.js';
export type { MemberDeploys } from './deploys/member-deploys.js';
export {
  compareHistory,
  type Comparison,
  verdictOn,
  conflictText,
  type MigrationIdentity,
  UNLESS_IT_DAMAGES,
} from './deploys/migration-identity.js';
export type { ProgramDeploys } from './deploys/program-deploys.js';
export { deploysOf } from './stores.js';
export {
  type CodeFiles,
  digestOf as releaseDigestOf,
  functionTextsOf,
  releaseNameOf,
} from './deploys/program-release.js';
export type { Examination, Examiner } from './deploys/release-check.js';
export { reportOfDeploys } from './deploys/release-report.js';
export type { NewerRelease } from './deploys/release-view.js';
export {
  ANY_PARAMETERS,
  FUNCTIONS_FILE,
  type FunctionOutline,
  type MigrationList,
  type MigrationScript,
  type Release,
  type ReleaseFile,
  wordsOf,
} from './deploys/release.js';

// The public names too, so that a file needs only one import of this package.
export * from './index.js';
export { OF_CALLER } from './deploys/release.js';
