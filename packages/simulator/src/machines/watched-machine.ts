import { type AnyMachine, defineMachine } from '@flotilla/machine';
import { watchingOutsideReads } from './outside-reads.js';

type UserFunction = (this: unknown, ...args: unknown[]) => unknown;

/** The newest version of a user's typed machine, as the simulator's replicas and models run it. */
export class WatchedMachine {
  /** Its commands and queries take one more argument: the number of the call, which identifies it in the log. */
  readonly machine: AnyMachine;
  /** The first clock or source of random numbers that `initial` or a command has read. */
  outsideRead: { readonly isInitial: boolean; readonly source: string } | undefined;
  /** Queries that read one. They may, since only one replica runs them, but then no model knows their answers. */
  readonly unsteadyQueries: Set<string> = new Set();

  constructor({ initial, commands, queries }: AnyMachine) {
    this.machine = defineMachine({
      initial: () => watchingOutsideReads(initial, (source) => (this.outsideRead ??= { isInitial: true, source })),
      commands: watched(commands, (_, source) => (this.outsideRead ??= { isInitial: false, source })),
      queries: watched(queries, (name) => this.unsteadyQueries.add(name)),
    });
  }
}

function watched(functions: object, onRead: (name: string, source: string) => void): Record<string, UserFunction> {
  const entries = Object.entries(functions as Record<string, UserFunction>).map(([name, run]) => {
    function withoutNumber(this: unknown, ...args: unknown[]): unknown {
      return watchingOutsideReads(
        () => run.apply(this, args.slice(0, -1)),
        (source) => onRead(name, source),
      );
    }
    return [name, withoutNumber] as const;
  });
  return Object.fromEntries(entries);
}
