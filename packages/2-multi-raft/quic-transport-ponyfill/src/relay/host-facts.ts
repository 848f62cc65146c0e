import { readFileSync } from 'node:fs';
import type { HostFacts } from './forward-packets.js';

/** Debian and Ubuntu point the name of the computer here. */
const OWN_NAME_ADDRESS = '127.0.1.1';

export function hostFacts(): Omit<HostFacts, 'isLoopback'> {
  // Deno's numbers of files are not those of the system.
  const limits = 'Deno' in globalThis ? '' : read('/proc/self/limits');
  return {
    descriptorsMax: Number(/^Max open files\s+(\d+)/mu.exec(limits)?.[1] ?? Infinity),
    namedAddresses: [OWN_NAME_ADDRESS, ...(read('/etc/hosts').match(/(?<=^[ \t]*)127(?:\.\d+){3}(?=\s)/gmu) ?? [])],
  };
}

/** Empty if the file is hidden. Never makes Deno prompt. */
function read(path: string): string {
  const { Deno: deno } = globalThis as {
    readonly Deno?: { readonly permissions: { querySync(permission: object): { readonly state: string } } };
  };
  if (deno !== undefined && deno.permissions.querySync({ name: 'read', path }).state !== 'granted') return '';
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
