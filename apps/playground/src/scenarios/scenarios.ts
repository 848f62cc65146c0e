import { cutOff } from './cut-off.js';
import { election } from './election.js';
import { growth } from './growth.js';
import { lostDisk } from './lost-disk.js';
import { manyGroups } from './many-groups.js';
import type { Scenario } from './scenario.js';
import { split } from './split.js';
import { splitVote } from './split-vote.js';
import { write } from './write.js';

/** All scenarios, in the order in which to learn from them. */
export const SCENARIOS: readonly Scenario[] = [election, write, cutOff, splitVote, lostDisk, growth, manyGroups, split];
