import type { LoadThresholds } from '@flotilla/routing/internal';
import type { CheckedClusterConfig } from '../config/cluster-config.js';
import { eachOf } from './each-of.js';

/** The settings that decide when replicas and leaders move, and how many at a time. */
export type RebalanceSettings = Pick<
  CheckedClusterConfig,
  | 'rebalanceBusyPercent'
  | 'rebalanceBusyMovesMax'
  | 'rebalanceMovesMax'
  | 'rebalanceImbalancePercent'
  | 'rebalanceRequestsPerSecond'
>;

/** When a node has too much load, by the settings. */
export function loadThresholdsOf(settings: RebalanceSettings): LoadThresholds {
  return { loadMin: settings.rebalanceRequestsPerSecond, tolerance: settings.rebalanceImbalancePercent / 100 };
}

/** The limit that busy nodes put on a sweep. A move adds load, but may also relieve a node. */
export interface BackPressure {
  /** The most groups that may move at a time. */
  readonly movingMax: number;
  readonly remark: string;
}

/** Undefined if no node is busy. */
export function backPressureOf(
  loads: readonly { readonly node: number; readonly cpu: number }[],
  { rebalanceBusyPercent: percent, rebalanceBusyMovesMax, rebalanceMovesMax }: RebalanceSettings,
): BackPressure | undefined {
  const busy = loads.filter(({ cpu }) => Math.min(cpu, 1) > percent / 100).map(({ node }) => node);
  if (busy.length === 0) return undefined;
  const movingMax = Math.min(rebalanceBusyMovesMax, rebalanceMovesMax);
  const effect = ['nothing moves', 'one group moves at a time'][movingMax] ?? `${movingMax} groups move at a time`;
  return { movingMax, remark: `${eachOf(busy)} uses more than ${percent} % of its processor, so ${effect}` };
}
