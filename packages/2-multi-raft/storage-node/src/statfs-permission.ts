interface DenoGlobal {
  readonly permissions: {
    querySync(permission: { readonly name: 'sys'; readonly kind: 'statfs' }): { readonly state: string };
  };
}

/**
 * A node runs without the kind and the free space of its file system, so Deno is not asked for a further permission.
 */
export function mayCallStatfs(): boolean {
  const { Deno: deno } = globalThis as { readonly Deno?: DenoGlobal };
  return deno === undefined || deno.permissions.querySync({ name: 'sys', kind: 'statfs' }).state === 'granted';
}
