import type { VNode } from 'preact';
import type { ConsoleStatus } from '../page/console-data.js';
import { sizeText } from './shown-text.js';

/** How full this server's disk is. @param isLow Whether its tenants can no longer grow */
export function DiskView(props: { readonly disk: NonNullable<ConsoleStatus['disk']>; readonly isLow: boolean }): VNode {
  const { freeBytes, sizeBytes } = props.disk;
  return (
    <section class="card" aria-label="Disk">
      <h2>Disk of this server</h2>
      {props.isLow ? (
        <p class="failure">
          Tenants cannot grow. Free some space, add servers, or replace this server with one that has a larger disk.
        </p>
      ) : null}
      <div class="quotas">
        <label>
          Used
          <meter
            value={sizeBytes - freeBytes}
            max={sizeBytes}
            low={0.8 * sizeBytes}
            high={0.95 * sizeBytes}
            optimum={0}
          />
          <span class="note">
            {sizeText(sizeBytes - freeBytes)} of {sizeText(sizeBytes)}; {sizeText(freeBytes)} are free
          </span>
        </label>
      </div>
    </section>
  );
}
