export { ByteReader } from './byte-reader.js';
export { ByteWriter, copyRange } from './byte-writer.js';
export { bulkCrc32c } from './bulk-crc32c.js';
export { concat } from './concat.js';
export { crc32c } from './crc32c.js';
export { toHex, utf8Encode } from './text.js';
export { MalformedBytes } from './malformed-bytes.js';
export { compare } from 'uint8arrays/compare';
export { equals } from 'uint8arrays/equals';

export {
  /** @deprecated Internal to Flotilla. */ formatIpv6,
  /** @deprecated Internal to Flotilla. */ fromHex,
  /** @deprecated Internal to Flotilla. */ parseIpv4,
  /** @deprecated Internal to Flotilla. */ parseIpv6,
  /** @deprecated Internal to Flotilla. */ prefixedLength,
  /** @deprecated Internal to Flotilla. */ utf8Decode,
  /** @deprecated Internal to Flotilla. */ VARINT_BYTES_MAX,
  /** @deprecated Internal to Flotilla. */ varintLength,
} from './internal.js';
