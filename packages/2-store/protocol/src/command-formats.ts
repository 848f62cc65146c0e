/** The format version, the first byte of each command. Commands are in the log, so every version stays readable. */
export const COMMAND_VERSION = 1;
/**
 * Version of commands that need leases. The format is the same, but a replica of the first release would reject what
 * the others apply. It must not receive such a command, and stops if it does.
 */
export const LEASE_COMMAND_VERSION = 2;
/** Version of commands that need cluster level 3. The others keep their version, so that older nodes can apply them. */
export const LEVEL_3_COMMAND_VERSION = 3;
/** Version of commands that need cluster level 4. */
export const LEVEL_4_COMMAND_VERSION = 4;
/** Version of commands that need cluster level 8. */
export const LEVEL_8_COMMAND_VERSION = 8;
/** Version of commands that need cluster level 9. */
export const LEVEL_9_COMMAND_VERSION = 9;

/** The tags of the optional parts that precede the kind of operation, in this order. No kind has these numbers. */
export const FULL_QUOTA_TAG = 68;
export const TIME_TAG = 64;
/** In place of `TIME_TAG`, if the time of keys follows. */
export const KEY_TIME_TAG = 67;
export const GUARD_TAG = 65;
export const OWNER_TAG = 66;
