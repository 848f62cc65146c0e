import type { ComponentChildren, VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { durationText } from '../data/shown-text.js';

/** When data was last confirmed by its source. */
export interface Freshness {
  /** In ms since 1970. Undefined before the first answer. */
  readonly heardAtMs: number | undefined;
  /** Whether the source has failed since. */
  readonly hasFailed: boolean;
}

/** The age of data whose source has failed, or has been silent for `overdueMs`. Undefined while the data is current. */
export function useOldAge({ heardAtMs, hasFailed }: Freshness, overdueMs: number): number | undefined {
  // The page's own clock, since a source that is frozen causes no update.
  const [, tick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => tick(Date.now()), 1_000);
    return () => clearInterval(timer);
  }, []);
  if (heardAtMs === undefined) return undefined;
  const ageMs = Date.now() - heardAtMs;
  return hasFailed || ageMs > overdueMs ? ageMs : undefined;
}

/** Dims its children while they are old, and says how old. They stay readable, since they help in an outage. */
export function Dated({
  ageMs,
  children,
}: {
  readonly ageMs: number | undefined;
  readonly children: ComponentChildren;
}): VNode {
  return (
    <div class={ageMs === undefined ? 'dated' : 'dated old'}>
      {ageMs === undefined ? null : <p class="age">Old data: last heard {durationText(Math.max(1_000, ageMs))} ago</p>}
      <div class="content">{children}</div>
    </div>
  );
}
