// For the other packages of Flotilla only. These names may change in any release.
export { checkShape } from './protocol/admin-fields.js';
export {
  type AnyOperation,
  type OperationName,
  operationOf,
  readAdminRequest,
  type TypesOf,
} from './protocol/admin-operations.js';
