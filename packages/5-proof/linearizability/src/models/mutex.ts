import { type Model, show } from '../model/model.js';

/** Operations on a lock. `owner` is the process or session that makes the call. */
export interface MutexInput {
  readonly type: 'acquire' | 'release';
  readonly owner: string | number;
}

/** Whether it succeeded: true or null if so. False for a failed attempt to acquire, or a release by another owner. */
export type MutexOutput = boolean | null;

/** The current owner, or null. */
export type MutexState = string | number | null;

/** A lock with one owner at a time, which cannot acquire it twice. */
export function mutex(): Model<MutexState, MutexInput, MutexOutput> {
  return {
    name: 'mutex',
    init: null,
    step(state, { type, owner }, output) {
      const isGranted = type === 'acquire' ? state === null : state === owner;
      if (output !== undefined && (output ?? true) !== isGranted) return undefined;
      if (!isGranted) return state;
      return type === 'acquire' ? owner : null;
    },
    readOnly: (_, output) => output === false,
    describe: ({ type, owner }, output) => `${type} ${owner}${typeof output === 'boolean' ? ` → ${output}` : ''}`,
    describeState: show,
  };
}
