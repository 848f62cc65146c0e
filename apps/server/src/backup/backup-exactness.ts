import type { Exactness } from '@flotilla/protocol/internal';
import { FORMER_INEXACTNESS } from '../migrations/former-data.js';

const REASONS = {
  stale: 'it was made with --consistency stale',
  ...FORMER_INEXACTNESS,
} as const;

/** Says whether a backup is one moment of the cluster, and what follows if it is not. */
export function exactnessText(exactness: Exactness): string {
  if (exactness === 'exact') return 'the backup is exact: it shows all groups at one moment';
  if (exactness === 'tenants') return 'each tenant is as of one moment, but not all as of the same';
  return (
    `the backup is not exact, because ${REASONS[exactness]}. Its groups were copied at different moments, so it may ` +
    'hold a write without an earlier one, and messages that were on their way may be lost or run twice'
  );
}
