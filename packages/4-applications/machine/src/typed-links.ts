// The types with which `this.send<typeof machines>` and `this.effect<typeof machine>` check their arguments, and so
// does the `db` of a tenant.
import type { Failure } from '@flotilla/machine-format';
import type { InstanceKey } from '@flotilla/protocol/internal';
import type { Receiver } from './contexts.js';

/** What these checks need of a machine's type. */
export interface Linked {
  readonly commands: object;
  readonly effects?: object | undefined;
}

/** Parameters without a type take anything. */
type Loose<Args extends unknown[]> = { [At in keyof Args]: [Args[At]] extends [never] ? unknown : Args[At] };

type CommandArguments<Command> = Command extends (state: never, ...args: infer Args) => void ? Loose<Args> : never;

/** The names of the commands that can be called with these arguments. They may ignore the last ones. */
type Taking<Commands, Args extends unknown[]> = {
  [Name in keyof Commands]: ((...args: CommandArguments<Commands[Name]>) => void) extends (...args: Args) => void
    ? Name
    : never;
}[keyof Commands];

/** The arguments of `this.send` for each command of each machine, with the receiver as a name and a key. */
export type ShortMessage<All extends Record<keyof All, Linked>> = {
  [To in keyof All]: {
    [Name in keyof All[To]['commands']]: [
      machine: To,
      key: InstanceKey | undefined,
      command: Name,
      ...args: CommandArguments<All[To]['commands'][Name]>,
    ];
  }[keyof All[To]['commands']];
}[keyof All];

/**
 * The same with the receiver as an object. If the types of the sender's commands are unknown, `failed` is any of
 * `Names`.
 */
export type LongMessage<All extends Record<keyof All, Linked>, Names, Own> = {
  [To in keyof All]: {
    [Name in keyof All[To]['commands']]: [
      receiver: {
        readonly machine: To;
        readonly key?: InstanceKey | undefined;
        readonly failed?: unknown extends Own
          ? Names
          : Taking<Own, [Failure, ...CommandArguments<All[To]['commands'][Name]>]>;
      },
      command: Name,
      ...args: CommandArguments<All[To]['commands'][Name]>,
    ];
  }[keyof All[To]['commands']];
}[keyof All];

/** The arguments of `this.effect` for each effect of a machine. */
export type EffectCall<M extends Linked, Options, Effects = NonNullable<M['effects']>> = {
  [Name in keyof Effects]: Effects[Name] extends (...args: infer Args) => infer Result
    ? [
        name: Name,
        args: Readonly<Loose<Args>>,
        options?: Omit<Options, 'done' | 'failed'> & {
          readonly done?: Taking<M['commands'], [Awaited<Result>, ...Args]>;
          readonly failed?: Taking<M['commands'], [Failure, ...Args]>;
        },
      ]
    : never;
}[keyof Effects];

/** The arguments of `db.schedule` after the time, for each command. */
export type TimerCall<M extends Linked> = {
  [Name in keyof M['commands']]: [command: Name, ...args: CommandArguments<M['commands'][Name]>];
}[keyof M['commands']];

/** The arguments of `db.send`. Without the types of the receivers, it takes any message. */
export type MessageTo<All, Own> = unknown extends All
  ? | [machine: string, key: InstanceKey | undefined, command: string, ...args: unknown[]]
    | [receiver: Receiver, command: string, ...args: unknown[]]
  : All extends Record<keyof All, Linked>
    ? ShortMessage<All> | LongMessage<All, string, Own extends Linked ? Own['commands'] : unknown>
    : never;
