import { invalidArgument, shown } from '@flotilla/errors/internal';
import type { Call } from '@flotilla/protocol/internal';
import type { Obstacle } from './older-code.js';

const TWO_DEPLOYS = 'To avoid this, add it in one deploy, and use it in the next';

/** Why the newer code does not run a call, and what to do. */
const CAUSES: Readonly<Record<'barred' | 'undeployed' | 'version', readonly [cause: string, advice: string]>> =
  /* @__PURE__ */ (() => ({
    barred: [
      'the newer release is withdrawn, or held to other groups',
      'Promote that release, or replace it on its members',
    ],
    undeployed: [
      'no replica of its group has the newer release yet',
      `Call it again when the deploy has reached more members. ${TWO_DEPLOYS}`,
    ],
    version: [
      'the previous version of the machine runs until all members have the new one',
      `Call it again after the deploy. ${TWO_DEPLOYS}`,
    ],
  }))();

/** For a call that only newer code can run. */
export function needsNewerRelease(
  { name }: Pick<Call, 'name'>,
  { reason, position }: Obstacle,
  why: keyof typeof CAUSES,
): Error {
  const [cause, advice] = CAUSES[why];
  const declaration =
    position === undefined
      ? ''
      : `. If the keys of that argument are data, declare plainData: { ${name}: [${position}] }, which helps from the deploy after it`;
  return invalidArgument('name', `${shown(name)} ${reason}, and ${cause}; nothing was done. ${advice}${declaration}`);
}
