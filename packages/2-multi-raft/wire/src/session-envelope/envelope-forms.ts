// The first byte identifies both form and version: a new layout of a form gets a new number. The numbers are in the
// log.
export const BARE = 0;
export const COMMAND_V1 = 1;
export const REGISTER_V1 = 2;
export const EXPIRE_V1 = 3;
export const OPENING_COMMAND_V1 = 4;
export const STAMPED_REGISTER_V1 = 5;
export const STAMPED_COMMAND_V1 = 6;
// 128 and 129 are the entries of a split, 130 begins a generation of sessions, 131 is a joint envelope, 132 erases
// results, 133 is a command with an idempotency key, and 134 ages such keys. `decodeSessionEnvelope` refuses them,
// so a client cannot propose them.
