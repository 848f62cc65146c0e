// For the other packages of Flotilla only. These names may change in any release.
export { convertSingleDatabase } from './migrations/convert-single-database.js';
