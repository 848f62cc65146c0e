// For the other packages of Flotilla only. These names may change in any release.
export { tokenVerifier } from './token-verifier.js';
export { endsWithinName } from './grants-to-sign.js';
