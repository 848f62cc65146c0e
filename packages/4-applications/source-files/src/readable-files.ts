import { statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/**
 * Undefined for what is not a file, or may not be read. Those are packages in Deno's cache, whose paths have a version.
 */
export function readablePathOf(url: string): string | undefined {
  const { Deno } = globalThis as { Deno?: { permissions: { querySync(permission: object): { state: string } } } };
  try {
    const path = fileURLToPath(url);
    const mayRead = (Deno?.permissions.querySync({ name: 'read', path }).state ?? 'granted') === 'granted';
    return mayRead && statSync(path).isFile() ? path : undefined;
  } catch {
    return undefined;
  }
}
