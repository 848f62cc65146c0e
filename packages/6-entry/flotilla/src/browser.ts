/**
 * A state machine that the tabs of a browser share, without a server.
 *
 * @module
 */
export { destroy, replicate, type ReplicateOptions, type TabMember } from '@flotilla/tabs';
export {
  type FollowOptions,
  type FollowQueryOptions,
  type QueryResult,
  lazyStore,
  type Live,
  type LiveSnapshot,
  type LiveStore,
  type FormSubmitEvent,
  type SendInput,
  type Submission,
  submission,
  type SubmissionSnapshot,
} from '@flotilla/client';
export { type ErrorCode, FlotillaError, isFlotillaError } from '@flotilla/errors';
export * from '@flotilla/machine';
