import type { Release } from '../deploys/release.js';

/** What a deploy record says about the ids of releases. */
interface RecordedIds {
  readonly firstDeploys: readonly (readonly [release: number, deploy: number])[];
  readonly members: Readonly<Record<number, { readonly release: number }>>;
}

/**
 * The id under which Flotilla 0.9 to 0.11 has recorded the same program, if the record still has it for a member. An
 * upgrade of Flotilla is no deploy: it must neither move the calls to the upgraded members, nor refuse any.
 */
export function formerIdIn(record: RecordedIds | undefined, { formerIds = [] }: Release): number | undefined {
  const firstDeploys = record?.firstDeploys ?? [];
  return formerIds.find((formerId) => {
    if (!Object.values(record?.members ?? {}).some(({ release }) => release === formerId)) return false;
    const [, first] = firstDeploys.find(([id]) => id === formerId) ?? [];
    // Only one release takes its place. A second one has changed what the earlier Flotilla does not see.
    return !firstDeploys.some(([id, deploy]) => deploy === first && !formerIds.includes(id));
  });
}
