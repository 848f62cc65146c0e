// For the other packages of Flotilla only. These names may change in any release.
export { SPLIT } from './split/split-history.js';
