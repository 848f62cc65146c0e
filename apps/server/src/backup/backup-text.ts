// What `backup`, `backup inspect` and `restore` say about the content of a backup.
import { sum } from '@flotilla/bytes/internal';
import { printableJson } from '@flotilla/node/internal';
import type { MachineSource } from '@flotilla/node/internal/server';
import type { BackupSummary, BackupTenants, Exactness } from '@flotilla/protocol/internal';
import { byteSize } from '../output/numbers.js';
import { exactnessText } from './backup-exactness.js';

const KEYS_SHOWN_MAX = 20;

/** Such as `12 keys of 8 groups, 3 KiB`. */
export function contentText(
  { keys, bytes, tenants }: Pick<BackupSummary, 'keys' | 'bytes' | 'tenants'>,
  groups?: number,
): string {
  const files = tenants === undefined ? '' : `${tenants.count} ${tenants.count === 1 ? 'tenant' : 'tenants'} and `;
  return `${files}${keys} keys${groups === undefined ? '' : ` of ${groups} groups`}, ${byteSize(bytes + (tenants?.bytes ?? 0))}`;
}

/** Such as `the state machines of 8 groups, 3 KiB`. */
export function statesText({ states }: MachineSource['machines']): string {
  return `the state machines of ${states.length} groups, ${byteSize(sum(states, ({ bytes }) => bytes))}`;
}

export function warningsOf(exactness: Exactness, tenants: BackupTenants | undefined): string[] {
  const damaged = tenants?.damaged ?? [];
  const keys = printableJson(damaged.slice(0, KEYS_SHOWN_MAX));
  return [
    ...(exactness === 'exact' || exactness === 'tenants' ? [] : [exactnessText(exactness)]),
    ...(damaged.length === 0
      ? []
      : [
          `the backup lacks ${damaged.length} of the tenants and their timers, since no member had a good copy: ${keys}`,
        ]),
  ];
}
