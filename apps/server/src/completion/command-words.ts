import type { Command, Option } from 'commander';

/** A possible next word, with its description. */
export interface Word {
  readonly text: string;
  readonly description: string;
}

/** An option with a value. */
export interface ValueOption {
  readonly text: string;
  /** Undefined: anything, such as the name of a file. */
  readonly choices: readonly string[] | undefined;
}

/** What a shell may complete behind a command. */
export interface CommandWords {
  /** Words behind `flotilla`, each with a space before it: ` kv get`; the program itself is the empty text. */
  readonly place: string;
  /** Subcommands, and arguments that are one of a few words. */
  readonly subcommands: readonly Word[];
  readonly options: readonly Word[];
  readonly values: readonly ValueOption[];
}

/** A command and all those below it. */
export function commandWords(command: Command, place = ''): readonly CommandWords[] {
  const { options } = command;
  return [
    {
      place,
      subcommands: [
        ...command.commands.map((each) => ({ text: each.name(), description: each.description() })),
        ...command.registeredArguments.flatMap(({ argChoices = [], description }) =>
          argChoices.map((text) => ({ text, description })),
        ),
      ],
      options: [...options.map(wordOf), { text: '--help', description: 'display help for command' }],
      values: options.filter(takesValue).map((option) => ({ text: wordOf(option).text, choices: option.argChoices })),
    },
    ...command.commands.flatMap((each) => commandWords(each, `${place} ${each.name()}`)),
  ];
}

function wordOf(option: Option): Word {
  return { text: option.long ?? option.short ?? '', description: option.description };
}

function takesValue(option: Option): boolean {
  return option.required || option.optional;
}
