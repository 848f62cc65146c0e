// For the other packages of Flotilla only. These names may change in any release.
export * from './base64.js';
export * from './codec.js';
export { copyRange, prefixedLength, SHARED_BYTES, VARINT_BYTES_MAX, varintLength } from './byte-writer.js';
export { addressParts, isLocalScheme } from './address-parts.js';
export { formatIpv6, parseIpv4, parseIpv6 } from './ip-address.js';
export { sum } from './sum.js';
export { fromHex, toHex, utf8Decode, utf8Encode } from './text.js';
export { inThisRealm } from './this-realm.js';
export { withoutZeroRuns } from './zero-runs.js';
// The public names too, so that a file needs only one import of this package.
export * from './index.js';
