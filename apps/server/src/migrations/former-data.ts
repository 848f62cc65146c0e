// What the command line says about data that an earlier release has stored.

export const WITHOUT_ACCESS: string =
  'a backup of a release before 0.4 holds no token keys and no revocations. ' +
  'After a restore, revoke certificates again, and create a new token key: the old one would revive revoked tokens';

/** Why such a backup is not exact. */
export const FORMER_INEXACTNESS = {
  'older-servers': 'some servers ran a release before 0.6, or had a maximum cluster level below 6',
  'older-program': 'a release before 0.6 made it',
  'no-moment': 'a release before 0.12 made it, whose servers could not find or keep a common moment',
} as const;

/** The timers with `mayBeCancelled`. The `cancel` of release 0.9 does not find them. */
export const FORMER_FAILED_TIMERS = {
  name: 'timers that have failed below cluster level 10',
  advice: 'Add --force, unless a member of release 0.9 has run since, and your program has set them again',
} as const;
