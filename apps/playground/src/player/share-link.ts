import { parsePlan, planText, type RunPlan } from '@flotilla/console/run/run-plan';
import type { Player } from './player.js';

/** The scenario or plan in the URL of the page. */
export type Address =
  | { readonly kind: 'scenario'; readonly id: string; readonly atMs: number }
  | { readonly kind: 'plan'; readonly plan: RunPlan; readonly atMs: number }
  | { readonly kind: 'live' }
  | { readonly kind: 'none' };

/** Reads the part of an address after `#`. What cannot be read asks for nothing. */
export function readAddress(hash: string): Address {
  if (hash === '#live') return { kind: 'live' };
  const fields = new URLSearchParams(hash.replace(/^#/, ''));
  const asked = Number(fields.get('at') ?? 0);
  const atMs = Number.isSafeInteger(asked) && asked >= 0 && asked <= 600_000 ? asked : 0;
  const plan = parsePlan(fields.get('run') ?? '');
  if (plan !== undefined) return { kind: 'plan', plan, atMs };
  const id = fields.get('scenario');
  return id === null ? { kind: 'none' } : { kind: 'scenario', id, atMs };
}

/** The part of an address that opens this run at this moment. */
export function addressOf(player: Player): string {
  const at = String(Math.round(player.timeMs));
  const { subject, plan } = player;
  if (subject.kind === 'scenario') return `#${new URLSearchParams({ scenario: subject.id, at }).toString()}`;
  return plan === undefined ? '' : `#${new URLSearchParams({ run: planText(plan), at }).toString()}`;
}
