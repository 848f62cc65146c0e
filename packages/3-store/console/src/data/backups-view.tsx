import type { VNode } from 'preact';
import type { ConsoleStatus } from '../page/console-data.js';
import { durationText, printable } from './shown-text.js';

/** The age of the last good point of the automatic backups. */
export function BackupsView({ backups }: { readonly backups: NonNullable<ConsoleStatus['backups']> }): VNode {
  const { to, everyMs, isEncrypted, lastGoodMs, clockMs, failure } = backups;
  return (
    <section class="card" aria-label="Backups">
      <h2>Backups</h2>
      <p>
        {lastGoodMs === null
          ? 'There is no good point yet.'
          : `The last good point is ${durationText(Math.max(1_000, clockMs - lastGoodMs))} old, from ${new Date(lastGoodMs).toISOString()}.`}
      </p>
      {failure === null ? null : <p class="failure">{printable(failure)}</p>}
      <p class="note">
        Every {durationText(everyMs)} to {printable(to)}, {isEncrypted ? 'encrypted' : 'not encrypted'}
      </p>
    </section>
  );
}
