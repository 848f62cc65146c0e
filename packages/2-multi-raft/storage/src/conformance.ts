export type { Abandonable } from './conformance/abandon.js';
export {
  catalogConformance,
  type CatalogConformanceOptions,
  catalogCrashConformance,
  type CatalogCrashOptions,
  type CatalogUnderTest,
} from './conformance/catalog-suite.js';
export { filesConformance, type FilesConformanceOptions, type FilesUnderTest } from './conformance/files-suite.js';
export type { OpenLogEngine } from './conformance/log-crash.js';
export { logEngineCrashConformance, type LogEngineCrashOptions } from './conformance/log-engine-crash-suite.js';
export {
  logEngineConformance,
  type LogEngineConformanceOptions,
  type LogEngineUnderTest,
} from './conformance/log-engine-suite.js';
export {
  snapshotStoreCrashConformance,
  type SnapshotStoreCrashOptions,
} from './conformance/snapshot-store-crash-suite.js';
export {
  snapshotStoreConformance,
  type SnapshotStoreConformanceOptions,
  type SnapshotStoreUnderTest,
} from './conformance/snapshot-store-suite.js';
export type { ConformanceRunner } from '@flotilla/runtime/conformance';
