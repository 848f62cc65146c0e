import type { ConfChangeSingle } from '@flotilla/raft-core';
import { Changer, type ChangeResult, ProgressTracker } from '@flotilla/raft-core/internal';
import { type Directive, DirectiveError, parseBoolean, singleValue } from './datadriven/directive.js';
import { parseConfChanges } from './text/conf-change.js';
import { describeConfiguration, describeProgressOfAll } from './text/configuration.js';

/** All commands of etcd/raft's confchange files. */
export const CONF_CHANGE_COMMANDS: ReadonlySet<string> = new Set(['simple', 'enter-joint', 'leave-joint']);

const MAX_INFLIGHT_MESSAGES = 10;

/** A configuration that the directives of a file change. */
export class ConfChangeEnvironment {
  readonly #tracker: ProgressTracker = new ProgressTracker(MAX_INFLIGHT_MESSAGES, Infinity);
  /** Increases with each directive, so that `next` of a new peer shows which directive added it. */
  #lastIndex = 0;

  /** Applies a change. Returns the configuration and the progress of its members, or the reason for a refusal. */
  answer(directive: Directive): string {
    try {
      const result = this.#change(directive);
      if (!result.ok) return result.error;
      this.#tracker.switchTo(result.configuration, result.progress);
      const progress = describeProgressOfAll(result.progress.map((one) => one.status()));
      return `${describeConfiguration(result.configuration)}\n${progress}`;
    } catch (error) {
      if (error instanceof DirectiveError) return error.message;
      throw error;
    } finally {
      this.#lastIndex++;
    }
  }

  #change(directive: Directive): ChangeResult {
    const changes = parseConfChanges(directive.input);
    const changer = new Changer(this.#tracker, this.#lastIndex);
    switch (directive.command) {
      case 'simple':
        return changer.simple(changes);
      case 'enter-joint':
        return changer.enterJoint(autoLeaveOf(directive), changes);
      case 'leave-joint':
        return leaveJoint(changer, changes);
      default:
        throw new DirectiveError('unknown command');
    }
  }
}

function autoLeaveOf(directive: Directive): boolean {
  return directive.arguments.length > 0 && parseBoolean(singleValue(directive, 'autoleave'));
}

function leaveJoint(changer: Changer, changes: readonly ConfChangeSingle[]): ChangeResult {
  if (changes.length > 0) throw new DirectiveError('this command takes no input');
  return changer.leaveJoint();
}
