import type { Deed } from '../run/run-plan.js';

/** A label of two or three words for an action. */
export function deedWords(deed: Deed): string {
  switch (deed.kind) {
    case 'kill':
      return `${deed.node} crashes`;
    case 'start':
      return `${deed.node} starts`;
    case 'wipe':
      return `${deed.node} wiped`;
    case 'pause':
      return `${deed.node} paused`;
    case 'resume':
      return `${deed.node} goes on`;
    case 'add':
      return 'one more server';
    case 'split':
      return `split group ${deed.group}`;
    case 'link':
      return deed.state === 'whole' ? 'mended' : deed.state;
    case 'put':
      return `write ${deed.key} = ${deed.value}`;
    case 'get':
      return `read ${deed.key}`;
    case 'delete':
      return `delete ${deed.key}`;
  }
}
