/**
 * The tests that a transport, a storage or an engine of your own must pass, for any test runner.
 *
 * @module
 */
export {
  type Abandonable,
  catalogConformance,
  type CatalogConformanceOptions,
  type CatalogUnderTest,
  type ConformanceRunner,
  filesConformance,
  type FilesConformanceOptions,
  type FilesUnderTest,
  logEngineConformance,
  type LogEngineConformanceOptions,
  type LogEngineUnderTest,
  snapshotStoreConformance,
  type SnapshotStoreConformanceOptions,
  type SnapshotStoreUnderTest,
} from '@flotilla/storage/conformance';
export { machineConformance, type MachineConformanceOptions } from '@flotilla/testing/conformance';
export {
  type RawPeer,
  transportConformance,
  type TransportConformanceOptions,
  type TransportUnderTest,
} from '@flotilla/transport/conformance';
