import type { Command } from 'commander';

/**
 * For `flotilla lock NAME COMMAND…` and the like: reorders the words to `lock OPTIONS -- NAME COMMAND…`, so that every
 * word from COMMAND on stays the command's. Returns other command lines as they are.
 */
export function separateCommand(args: readonly string[], program: Command): readonly string[] {
  const [first = '', ...rest] = args;
  const command = program.commands.find((each) => each.name() === first);
  if (command !== undefined && command.commands.length > 0) return [first, ...separateCommand(rest, command)];
  if (command?.registeredArguments.at(-1)?.name() !== 'command') return args;
  const options: string[] = [];
  const takeOptions = (): void => {
    while (rest[0] !== undefined && rest[0] !== '--' && /^-\D/.test(rest[0])) {
      options.push(...rest.splice(0, takesNextWord(rest[0], command) ? 2 : 1));
    }
  };
  takeOptions();
  const isEscaped = rest[0] === '--';
  const name = rest.splice(0, isEscaped ? 2 : 1).slice(isEscaped ? 1 : 0);
  if (!isEscaped) takeOptions();
  // `NAME --` is an empty command, not a missing one: the variable that should follow was empty.
  if (rest[0] === '--') rest.splice(0, 2, rest[1] ?? '');
  // Without a command there is nothing to protect, and an option that lacks its value must not take `--` for it.
  return rest.length === 0 ? args : [first, ...options, '--', ...name, ...rest];
}

/** Whether the value of an option, or of the last in a cluster such as `-nE`, is the next word. */
function takesNextWord(word: string, { options }: Command): boolean {
  const valued = options.filter(({ required }) => required);
  if (word.startsWith('--')) return valued.some(({ long }) => long === word);
  const letters = word.slice(1).split('');
  return letters.findIndex((letter) => valued.some(({ short }) => short === `-${letter}`)) === letters.length - 1;
}
