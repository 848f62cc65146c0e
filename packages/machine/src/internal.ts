// For the other packages of Flotilla only. These names may change in any release.
export { checkMachine, isMachine } from './define-machine.js';
export { decodeCall } from './instance/formats.js';
export { headKeyOf } from './instance/instance-keys.js';
export { instancesOf } from './instances.js';
export { LocalModel } from './local-model.js';
export { memberOf } from './member.js';
export { groupsOfMachine, groupsThatDeferCalls } from './replica/machine-handler.js';
export { decodeValue, encodeValue } from './values/value-codec.js';
