import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { invalidConfig, isError, toFlotillaError } from '@flotilla/errors/internal';

/** A permission as `Deno.permissions` names it. */
export type DenoPermission =
  | { readonly name: 'read' | 'write'; readonly path: string }
  | { readonly name: 'net'; readonly host?: string }
  | { readonly name: 'env'; readonly variable?: string }
  | { readonly name: 'sys'; readonly kind: 'statfs' | 'hostname' | 'homedir' | 'networkInterfaces' };

/** The parts of Deno's API that the program uses. */
export interface Deno {
  /**
   * Queries a permission without prompting. `prompt`: using it would ask the user, or fail without a terminal.
   * `denied`: using it fails, except that variables hidden by `--ignore-env` appear unset.
   */
  permission(permission: DenoPermission): 'granted' | 'prompt' | 'denied';
  /** Whether it was started with `--unstable-net`, without which it has no QUIC. */
  readonly hasQuic: boolean;
  /** Whether NO_COLOR is set, which may be asked without a permission. */
  readonly noColor: boolean;
  /** Writes to standard error without blocking the process; resolves to how many bytes were taken. */
  writeError(bytes: Uint8Array): Promise<number>;
}

interface DenoGlobal {
  readonly QuicEndpoint?: unknown;
  readonly noColor: boolean;
  readonly stderr: { write(bytes: Uint8Array): Promise<number> };
  readonly permissions: {
    querySync(permission: DenoPermission): { readonly state: 'granted' | 'prompt' | 'denied' };
  };
}

/** Deno, if that is what this process runs on. */
export function denoHere(): Deno | undefined {
  const { Deno: deno } = globalThis as { readonly Deno?: DenoGlobal };
  return deno === undefined
    ? undefined
    : {
        permission: (permission) => deno.permissions.querySync(permission).state,
        hasQuic: deno.QuicEndpoint !== undefined,
        noColor: deno.noColor,
        writeError: (bytes) => deno.stderr.write(bytes),
      };
}

/** Whether an error says that Deno was not given a permission. */
export function isNotCapable(error: unknown): error is Error {
  return isError(error) && error.name === 'NotCapable';
}

/** The error for permissions that Deno was not started with: it names the flags to add. */
export function notPermitted(flags: readonly string[]): FlotillaError<'InvalidConfig'> {
  const reason = `Deno was started without permissions that this needs; add ${flags.join(' ')} to "deno run"`;
  return invalidConfig('permissions', reason, { message: reason });
}

/** Whether an error, of Deno or of Flotilla, reports a missing permission. */
export function isMissingPermission(error: unknown): boolean {
  const converted = toFlotillaError(error);
  return isFlotillaError(converted, 'InvalidConfig') && converted.details.key === 'permissions';
}
