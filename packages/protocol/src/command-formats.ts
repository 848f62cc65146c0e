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
