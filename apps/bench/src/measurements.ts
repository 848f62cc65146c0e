import { FRESH_CLIENTS } from './applications/fresh-clients-command.js';
import { ROUND_TRIPS } from './applications/round-trips-command.js';
import { FAILOVER } from './failover/failover-command.js';
import { FEATURES } from './features/features-command.js';
import type { Measurement } from './figures/measurement.js';
import { GROUPS } from './groups/groups-command.js';
import { DATA } from './puts/data-command.js';
import { PUTS, TOGETHER } from './puts/puts-command.js';
import { APPLICATION } from './tenants/application-command.js';
import { SPLITS } from './tenants/splits-command.js';

/** The benchmarks behind docs/reference/performance.md. */
export const MEASUREMENTS: readonly Measurement[] = [
  PUTS,
  TOGETHER,
  FRESH_CLIENTS,
  ROUND_TRIPS,
  DATA,
  GROUPS,
  FAILOVER,
  APPLICATION,
  SPLITS,
  FEATURES,
];
