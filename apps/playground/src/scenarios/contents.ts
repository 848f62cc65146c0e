// The table of contents. It is apart from the scenarios, so that the page need not load what plays them.

/** The manual, relative to the playground. In the site, `docs/X/Y.md` is `X/Y.html` below it. */
export const MANUAL = '../';

/** What the page knows of a scenario before it is played. */
export interface ListedScenario {
  readonly id: string;
  readonly title: string;
  /** The rule that it shows. */
  readonly rule: string;
  /** Where the manual states that rule, relative to `MANUAL`. */
  readonly page: string;
}

const INVARIANTS = 'internals/invariants.html#the-rules-that-the-playground-shows';

/** The scenarios by chapter, in the order in which to learn from them. */
export const CHAPTERS: Readonly<Record<string, readonly ListedScenario[]>> = {
  'Raft at work': [
    { id: 'election', title: 'An election', rule: 'election safety', page: INVARIANTS },
    { id: 'write', title: 'A write', rule: 'commit on quorum', page: INVARIANTS },
    { id: 'read', title: 'A linearizable read', rule: 'read safety', page: INVARIANTS },
  ],
  'When things fail': [
    { id: 'split-vote', title: 'A split vote', rule: 'one vote a term', page: INVARIANTS },
    { id: 'cut-off', title: 'A leader cut off', rule: 'log matching', page: INVARIANTS },
    { id: 'three-against-two', title: 'Three against two', rule: 'commit on quorum', page: INVARIANTS },
    { id: 'stale-log', title: 'A stale candidate', rule: 'votes for complete logs', page: INVARIANTS },
    { id: 'figure-8', title: 'Figure 8', rule: 'commit on quorum', page: INVARIANTS },
    { id: 'lost-disk', title: 'A lost disk', rule: 'one vote a term', page: INVARIANTS },
  ],
  'Growing a cluster': [
    { id: 'growth', title: 'Adding servers', rule: 'one configuration history', page: INVARIANTS },
    {
      id: 'many-groups',
      title: 'Many groups',
      rule: 'where replicas go',
      page: 'reference/placement.html#where-replicas-go',
    },
    { id: 'split', title: 'A split under load', rule: 'one owner per vShard', page: INVARIANTS },
  ],
};

/** The scenarios of all chapters. */
export const CONTENTS: readonly ListedScenario[] = Object.values(CHAPTERS).flat();
