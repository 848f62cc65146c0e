/**
 * Building blocks for a transport or a storage of your own. `flotilla/conformance` checks the result.
 *
 * @module
 */
export { crc32c } from '@flotilla/bytes';
export { FlotillaError } from '@flotilla/errors';
export {
  assembleStorage,
  FileCatalog,
  type FileCatalogOptions,
  FileSnapshotStore,
  type FileSnapshotStoreOptions,
  type LogStore,
  openStorage,
  type OpenStorageOptions,
  type StorageParts,
  storeLogEngine,
} from '@flotilla/storage';
export { isLoopbackAddress } from '@flotilla/transport';
export {
  type Carrier,
  type CarrierAddress,
  type CarrierListener,
  type CarrierOptions,
  carrierTransport,
  type ChannelEvents,
  MESSAGE_BYTES_MAX,
  type MessageChannel,
  type MessageChannels,
  type MessageSocket,
  type MessageSocketEvents,
  type ParsedAddress,
} from '@flotilla/transport/multiplex';
