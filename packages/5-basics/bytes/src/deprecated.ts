// Names that index.ts keeps only because a release offered them.
export {
  /** @deprecated Internal to Flotilla. */ prefixedLength,
  /** @deprecated Internal to Flotilla. */ VARINT_BYTES_MAX,
  /** @deprecated Internal to Flotilla. */ varintLength,
} from './byte-writer.js';
export {
  /** @deprecated Internal to Flotilla. */ formatIpv6,
  /** @deprecated Internal to Flotilla. */ parseIpv4,
  /** @deprecated Internal to Flotilla. */ parseIpv6,
} from './ip-address.js';
export {
  /** @deprecated Internal to Flotilla. */ fromHex,
  /** @deprecated Internal to Flotilla. */ utf8Decode,
} from './text.js';
