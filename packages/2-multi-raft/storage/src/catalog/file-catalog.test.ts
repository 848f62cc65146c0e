import { describe, test } from 'vitest';
import { onMemoryFiles } from '../../test/abandonable-files.js';
import { catalogConformance, catalogCrashConformance } from '../conformance/catalog-suite.js';
import { FileCatalog } from './file-catalog.js';

describe('FileCatalog', () => {
  const runner = { describe, test };
  catalogConformance(runner, {
    create: async () => onMemoryFiles((files) => FileCatalog.open({ files, folder: 'catalog' })),
  });
  catalogCrashConformance(runner, { open: (files) => FileCatalog.open({ files, folder: 'catalog' }) });
});
