/** A name in the certificate of every node. Diallers expect it regardless of the address. */
export const NODE_CERTIFICATE_NAME = 'node.flotilla';
/** A name in the certificate of every client. With only this name it administers, and cannot be a node. */
export const CLIENT_CERTIFICATE_NAME = 'client.flotilla';

const RESERVED_SUFFIX = '.flotilla';
const NODE_ID_NAME = /^node-([1-9]\d{0,15})\.node\.flotilla$/;

/** The name that binds a certificate to one node. @param id ≥ 1 */
export function nodeCertificateName(id: number): string {
  return `node-${id}.${NODE_CERTIFICATE_NAME}`;
}

/** Whether a name defines a role in a cluster: `flotilla` and all names below it. No host has such a name. */
export function isReservedName(name: string): boolean {
  const lower = canonical(name);
  return lower === RESERVED_SUFFIX.slice(1) || lower.endsWith(RESERVED_SUFFIX);
}

/**
 * The role of a certificate, according to its names.
 *
 * `unnamed`: it has no name below `flotilla`, so it has no rights.
 * `node`: it can be used for a node; if `nodeIds` is not empty, only for one of these. `other`: it cannot be used for a
 * node.
 */
export type CertificateClaims =
  | { readonly kind: 'unnamed' }
  | { readonly kind: 'node'; readonly nodeIds: readonly number[] }
  | { readonly kind: 'other' };

/** Finds the role in the names of a certificate. Case is ignored (RFC 4343). */
export function certificateClaims(names: readonly string[]): CertificateClaims {
  const reserved = names.filter(isReservedName).map(canonical);
  if (reserved.length === 0) return { kind: 'unnamed' };
  // A node can do everything, so a certificate with a restricted role must not be one.
  if (restrictedRole(reserved) !== undefined) return { kind: 'other' };
  const bindings = reserved.filter((name) => name.endsWith(`.${NODE_CERTIFICATE_NAME}`));
  const nodeIds = bindings.map((name) => Number(NODE_ID_NAME.exec(name)?.[1]));
  // An invalid node name permits no node, rather than any.
  if (!nodeIds.every((id) => Number.isSafeInteger(id))) return { kind: 'other' };
  if (nodeIds.length === 0 && !reserved.includes(NODE_CERTIFICATE_NAME)) return { kind: 'other' };
  return { kind: 'node', nodeIds: [...new Set(nodeIds)].toSorted((a, b) => a - b) };
}

/** What a certificate may do as a client. */
export type CertificateRole = 'admin' | 'client' | 'read-only';

/** The name that restricts a client's certificate to a role. */
export function roleCertificateName(role: Exclude<CertificateRole, 'admin'>): string {
  return `${role}.role.flotilla`;
}

/**
 * The lowest role that a certificate names. Undefined if it names none: the authority may also sign for other services,
 * such as `billing.flotilla` in a Kubernetes namespace of that name.
 */
export function certificateRole(names: readonly string[]): CertificateRole | undefined {
  const own = names.map(canonical);
  const isAdmin = own.includes(CLIENT_CERTIFICATE_NAME) || certificateClaims(own).kind === 'node';
  return restrictedRole(own) ?? (isAdmin ? 'admin' : undefined);
}

function restrictedRole(names: readonly string[]): Exclude<CertificateRole, 'admin'> | undefined {
  const roles = names.filter((name) => name.endsWith('.role.flotilla'));
  if (roles.length === 0) return undefined;
  return roles.every((name) => name === roleCertificateName('client')) ? 'client' : 'read-only';
}

function canonical(name: string): string {
  return name.toLowerCase().replace(/\.$/, '');
}
