import { Argument, Command, type Option } from 'commander';

/** `flotilla completion SHELL`: a script for the shell, made from the commands themselves. */
export function completionCommand(program: Command): Command {
  return new Command('completion')
    .addArgument(new Argument('<shell>').choices(SHELLS))
    .description('print a script that makes a shell complete commands and options')
    .addHelpText(
      'after',
      `
bash:  source <(flotilla completion bash)                 in ~/.bashrc
zsh:   source <(flotilla completion zsh)                  in ~/.zshrc, after compinit
fish:  flotilla completion fish | source                  in ~/.config/fish/config.fish`,
    )
    .action((shell: Shell) => void process.stdout.write(completionScript(shell, commandWords(program))));
}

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

/** The words that a shell can complete after a command. */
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

/** Shells that have a script. */
const SHELLS = ['bash', 'zsh', 'fish'] as const;
/** One of `SHELLS`. */
export type Shell = (typeof SHELLS)[number];

/** The script that makes a shell complete the words of the program. */
export function completionScript(shell: Shell, commands: readonly CommandWords[]): string {
  return { bash: bashScript, zsh: zshScript, fish: fishScript }[shell](commands);
}

function bashScript(commands: readonly CommandWords[]): string {
  return `# Completes flotilla in bash. Load it with: source <(flotilla completion bash)
_flotilla() {
  local current=\${COMP_WORDS[COMP_CWORD]} place='' words='' i
  for ((i = 1; i < COMP_CWORD; i++)); do
    case "$place \${COMP_WORDS[i]}" in
      ${placesPattern(commands)}) place="$place \${COMP_WORDS[i]}" ;;
    esac
  done
  case "$place \${COMP_WORDS[COMP_CWORD - 1]}" in
${choiceCases(commands, (choices) => `words=${quoted(choices.join(' '))}`)}
    ${valuePattern(commands)}) COMPREPLY=(); return ;;
    *)
      case "$place" in
${commands.map(({ place, subcommands, options }) => `        ${quoted(place)}) words=${quoted(texts([...subcommands, ...options]))} ;;`).join('\n')}
      esac ;;
  esac
  COMPREPLY=($(compgen -W "$words" -- "$current"))
}
# Where no word fits, files are completed.
complete -o default -F _flotilla flotilla
`;
}

function zshScript(commands: readonly CommandWords[]): string {
  const described = (words: readonly Word[]): string =>
    words.map(({ text, description }) => quoted(`${text}:${description.replaceAll(':', '\\:')}`)).join(' ');
  return `#compdef flotilla
# Completes flotilla in zsh. Load it with: source <(flotilla completion zsh)
_flotilla() {
  local place='' word
  local -a subcommands options choices
  for word in \${words[2,CURRENT-1]}; do
    case "$place $word" in
      ${placesPattern(commands)}) place="$place $word" ;;
    esac
  done
  case "$place \${words[CURRENT-1]}" in
${choiceCases(commands, (choices) => `choices=(${choices.map(quoted).join(' ')}); compadd -a choices; return`)}
    ${valuePattern(commands)}) _files; return ;;
  esac
  case "$place" in
${commands
  .map(
    ({ place, subcommands, options }) =>
      `    ${quoted(place)}) subcommands=(${described(subcommands)}); options=(${described(options)}) ;;`,
  )
  .join('\n')}
  esac
  if [[ "\${words[CURRENT]}" == -* ]]; then _describe -o option options
  elif (( \${#subcommands} )); then _describe command subcommands
  else _files
  fi
}
if [ "\${funcstack[1]}" = _flotilla ]; then _flotilla "$@"; else compdef _flotilla flotilla; fi
`;
}

function fishScript(commands: readonly CommandWords[]): string {
  const places = commands.filter(({ place }) => place !== '').map(({ place }) => quoted(place));
  const lines = commands.flatMap(({ place, subcommands, options, values }) => {
    const here = `complete -c flotilla -n ${quoted(`test (__flotilla_place) = "${place}"`)}`;
    const ofOption = ({ text, description }: Word): string => {
      const value = values.find((each) => each.text === text);
      const choices = value?.choices === undefined ? '' : ` -x -a ${quoted(value.choices.join(' '))}`;
      return `${here} -l ${text.slice('--'.length)}${value === undefined ? '' : ' -r'}${choices} -d ${quoted(description)}`;
    };
    const commandOnly = ({ text, description }: Word): string => `${here} -f -a ${text} -d ${quoted(description)}`;
    return [...subcommands.map(commandOnly), ...options.map(ofOption)];
  });
  return `# Completes flotilla in fish. Load it with: flotilla completion fish | source
function __flotilla_place
  set -l place ''
  for word in (commandline -opc)[2..-1]
    contains -- "$place $word" ${places.join(' ')}; and set place "$place $word"
  end
  echo $place
end
${lines.join('\n')}
`;
}

/** A pattern for \`case\`: all places but the program itself. */
function placesPattern(commands: readonly CommandWords[]): string {
  return commands
    .filter(({ place }) => place !== '')
    .map(({ place }) => quoted(place))
    .join(' | ');
}

function choiceCases(commands: readonly CommandWords[], act: (choices: readonly string[]) => string): string {
  return optionsOf(commands)
    .flatMap(({ place, option }) =>
      option.choices === undefined ? [] : [`    ${quoted(`${place} ${option.text}`)}) ${act(option.choices)} ;;`],
    )
    .join('\n');
}

/** Options whose value can be anything. */
function valuePattern(commands: readonly CommandWords[]): string {
  return optionsOf(commands)
    .filter(({ option }) => option.choices === undefined)
    .map(({ place, option }) => quoted(`${place} ${option.text}`))
    .join(' | ');
}

function optionsOf(
  commands: readonly CommandWords[],
): readonly { readonly place: string; readonly option: ValueOption }[] {
  return commands.flatMap(({ place, values }) => values.map((option) => ({ place, option })));
}

function texts(words: readonly Word[]): string {
  return words.map(({ text }) => text).join(' ');
}

/**
 * In single quotes, within which all three shells take every character but the quote itself as it is; backslashes are
 * not used.
 */
function quoted(text: string): string {
  return `'${text.replaceAll("'", '’')}'`;
}
