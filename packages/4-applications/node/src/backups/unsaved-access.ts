import { decode } from '@flotilla/bytes/internal';
import type { ClusterNode } from '@flotilla/cluster';
import { ACCESS_STATE, accessOf, type AccessState, EMPTY_ACCESS, watchAccess } from '@flotilla/cluster/internal';

/** See `BackupHost.watchAccess`. */
export function watchUnsavedAccess(node: ClusterNode, stored: Uint8Array | undefined, changed: () => void): () => void {
  const present = accessOf(node) ?? EMPTY_ACCESS;
  const saved = stored === undefined ? present : decode(ACCESS_STATE, stored);
  const compare = (access: AccessState): void => {
    if (needsPoint(access, saved)) changed();
  };
  compare(present);
  return watchAccess(node, compare);
}

/** Subjects wait for the next point: an application may revoke one at each sign-out, and a restore ends all tokens. */
function needsPoint({ keys, certificates }: AccessState, saved: AccessState): boolean {
  const hasSameKeys =
    keys.size === saved.keys.size && [...keys].every(([id, { jwk }]) => saved.keys.get(id)?.jwk === jwk);
  return !hasSameKeys || certificates.size > saved.certificates.size;
}
