import type { Rule } from '@flotilla/errors';

const MS_MIN = 1_000;
const MS_MAX = 7 * 86_400_000;

/** How long a cordon may last. Clients and servers check it alike. */
export const CORDON_DURATION: Rule = {
  must: `be an integer from ${MS_MIN} (1 second) to ${MS_MAX} (7 days)`,
  holds: (value) => typeof value === 'number' && Number.isInteger(value) && value >= MS_MIN && value <= MS_MAX,
};
