// Vitest undoes stubs and spies before each test. Those of a file's last test would last while the next file is loaded.
import { afterAll, vi } from 'vitest';

afterAll(() => {
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
});
