import { isSettled } from '@flotilla/routing';
import type { MoveReport } from '@flotilla/wire';
import type { MetadataState } from '../metadata/metadata-state.js';

/** The groups that are away from their targets. */
export function moveReports({ routing, targets, replicationFactor }: MetadataState): MoveReport[] {
  return [...targets.values()].flatMap((target): MoveReport[] => {
    const { group } = target;
    const actual = routing.groups.get(group);
    if (actual === undefined || isSettled({ table: routing, replicationFactor }, target)) return [];
    const from = actual.voters.filter((node) => !target.voters.includes(node));
    const to = target.voters.filter((node) => !actual.voters.includes(node));
    if (to.length === 0) return [{ group, from, to, phase: 'leaving' }];
    return [{ group, from, to, phase: to.every((node) => actual.learners.includes(node)) ? 'copying' : 'starting' }];
  });
}
