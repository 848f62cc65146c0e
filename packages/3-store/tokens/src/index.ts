export { signToken, type TokenOptions } from './sign-token.js';
export { createTokenKey, type PrivateTokenKey, type TokenKeyOptions, type TokenKeyPair } from './token-key.js';
export type { Grant, MachineGrant, PublicTokenKey, SubjectLimits } from '@flotilla/protocol';
