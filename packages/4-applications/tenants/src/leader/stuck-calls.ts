import { limitExceeded, shown } from '@flotilla/errors/internal';
import type { Call } from '@flotilla/protocol/internal';
import { exactNameOf, kindOf } from './call-kinds.js';

/** With so many stuck calls, further ones are refused: equal ones, those of that kind for the tenant, and for all. */
const STUCK_MAX = { ofCall: 1, ofTenant: 2, ofKind: 4 };

interface Stuck {
  readonly key: string;
  readonly kind: string;
  readonly exactName: string;
  readonly isStillRunning: () => boolean;
}

/** The calls whose threads were given up, and that still run. Each keeps a core, so repeats must not add more. */
export class StuckCalls {
  #stuck: Stuck[] = [];

  /** Their tenants. */
  get keys(): string[] {
    return this.#stillStuck().map(({ key }) => key);
  }

  note(key: string, call: Call, isStillRunning: () => boolean): void {
    this.#stuck.push({ key, kind: kindOf(call), exactName: exactNameOf(call), isStillRunning });
  }

  /** LimitExceeded, or undefined if the call may run. */
  refusalOf(key: string, call: Call): Error | undefined {
    if (this.#stuck.length === 0) return undefined;
    const [kind, exactName] = [kindOf(call), exactNameOf(call)];
    const ofKind = this.#stillStuck().filter((stuck) => stuck.kind === kind);
    const ofTenant = ofKind.filter((stuck) => stuck.key === key);
    const ofCall = ofTenant.filter((stuck) => stuck.exactName === exactName);
    const counts = { ofCall: ofCall.length, ofTenant: ofTenant.length, ofKind: ofKind.length };
    const reached = (['ofCall', 'ofTenant', 'ofKind'] as const).find((each) => counts[each] >= STUCK_MAX[each]);
    if (reached === undefined) return undefined;
    const message = `an earlier call of ${shown(call.name)} is still running, and cannot be interrupted. Calls like it are refused until it ends, or its member restarts`;
    return limitExceeded('stuck calls', STUCK_MAX[reached], counts[reached] + 1, message);
  }

  #stillStuck(): Stuck[] {
    return (this.#stuck = this.#stuck.filter(({ isStillRunning }) => isStillRunning()));
  }
}
