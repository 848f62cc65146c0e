// The token keys and revocations in a backup.
import type { AccessState } from '@flotilla/cluster/internal';

/** The field `access` of `--json`; null for a backup that was made without them. */
export function accessJson(access: AccessState | undefined): object | null {
  if (access === undefined) return null;
  const { keys, subjects, certificates } = access;
  return { tokenKeys: keys.size, revokedSubjects: subjects.size, revokedCertificates: certificates.size };
}

export function accessText({ keys, subjects, certificates }: AccessState): string {
  return `token keys: ${keys.size}, revoked subjects: ${subjects.size}, revoked certificates: ${certificates.size}`;
}
