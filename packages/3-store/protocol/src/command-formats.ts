/** The format version, the first byte of each command. Commands are in the log, so every version stays readable. */
export const COMMAND_VERSION = 1;
/**
 * Version of commands that need leases. The format is the same, but a replica of the first release would reject what
 * the others apply. It must not receive such a command, and stops if it does.
 */
export const LEASE_COMMAND_VERSION = 2;
/** A command has the lowest version that has all its parts. A version is the cluster level that brought it. */
export const LEVEL_3_COMMAND_VERSION = 3;
export const LEVEL_4_COMMAND_VERSION = 4;
export const LEVEL_8_COMMAND_VERSION = 8;
export const LEVEL_9_COMMAND_VERSION = 9;
export const LEVEL_12_COMMAND_VERSION = 12;

/** The tags of the optional parts that precede the kind of operation, in this order. No kind has these numbers. */
export const FULL_QUOTA_TAG = 68;
export const TIME_TAG = 64;
/** In place of `TIME_TAG`, if the time of keys follows. */
export const KEY_TIME_TAG = 67;
export const GUARD_TAG = 65;
export const OWNER_TAG = 66;
