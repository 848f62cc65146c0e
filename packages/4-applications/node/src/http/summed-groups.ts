import type { MetricFamily } from '@flotilla/cluster';

type Combine = (a: number, b: number) => number;

/** One group in trouble must show in these, as it does in the alert rules. All others are added up. */
const WORST: Readonly<Record<string, Combine>> = {
  flotilla_group_has_leader: Math.min,
  flotilla_group_stopped: Math.max,
};

/** A family with one series in place of one for each group. */
export function withGroupsSummed(family: MetricFamily): MetricFamily {
  if (!family.samples.some(({ labels }) => 'group' in labels)) return family;
  const combine = WORST[family.name] ?? ((a, b) => a + b);
  const value = family.samples.map((sample) => sample.value).reduce((a, b) => combine(a, b));
  return { ...family, samples: [{ labels: {}, value }] };
}
