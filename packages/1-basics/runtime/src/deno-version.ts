/** The global that tells the version of Deno. */
export interface DenoHost {
  readonly Deno?: { readonly version?: { readonly deno?: string } };
}

/**
 * Refuses a Deno that is too old. It lacks parts of `node:v8`, `node:fs` and the timers, and the resulting errors would
 * look like those of a disk. `flotilla/client` needs none of these, and runs on edge platforms with an older Deno. So
 * the parts that need them call this, and no import does.
 */
export function requireSupportedDeno({ Deno }: DenoHost = globalThis as DenoHost): void {
  const version = Deno?.version?.deno ?? '';
  const [major = NaN, minor = NaN] = version.split('.').map((part) => Number.parseInt(part, 10));
  if (major < 2 || (major === 2 && minor < 8))
    throw new Error(`flotilla needs Deno 2.8 or newer; this is Deno ${version}. Run "deno upgrade".`);
}
