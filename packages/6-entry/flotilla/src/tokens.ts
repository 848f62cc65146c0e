/**
 * Create keys, and sign the tokens with which visitors connect.
 *
 * @module
 */
export * from '@flotilla/tokens';
