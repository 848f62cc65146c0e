// For the other packages of Flotilla only. These names may change in any release.
export { bytesOf } from './data/arguments.js';
export { callerOf } from './admin/flotilla-admin.js';
