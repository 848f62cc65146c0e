import { spawnSync } from 'node:child_process';
import { Argument, Command, Option } from 'commander';
import { describe, expect, test } from 'vitest';
import { commandWords, completionScript, type Shell } from './completion.js';

const get = new Command('get')
  .argument('<key>')
  .description("read a key's value")
  .addOption(new Option('--consistency <how>', 'how fresh').choices(['linearizable', 'stale']))
  .option('--file <path>', 'a file')
  .option('--json', 'for machines');
const program = new Command('flotilla')
  .addCommand(new Command('kv').description('keys: and values').addCommand(get))
  .addCommand(new Command('completion').addArgument(new Argument('<shell>').choices(['bash', 'zsh'])));

const has = (shell: Shell) => spawnSync(shell, ['-c', 'exit 0']).status === 0;

/** Per shell, a script that prints the completions of the last of `words`, one per line. */
const ASK: Record<Shell, (script: string, words: readonly string[]) => string> = {
  bash: (script, words) =>
    `${script}\nCOMP_WORDS=(${words.map((word) => `'${word}'`).join(' ')}); COMP_CWORD=${words.length - 1}; _flotilla; printf '%s\\n' "\${COMPREPLY[@]}"`,
  zsh: (script, words) =>
    `compdef() { : }; _files() { : }; compadd() { print -l -- $choices }
     _describe() { [[ $1 == -o ]] && shift; local name=$2; print -l -- \${(P)name%%:*} }
     ${script}\nwords=(${words.map((word) => `'${word}'`).join(' ')}); CURRENT=${words.length}; _flotilla`,
  fish: (script, words) => `${script}\ncomplete -C '${words.join(' ')}' | string replace -r '\\t.*' ''`,
};

describe.each<Shell>(['bash', 'zsh', 'fish'])('completion in %s', (shell) => {
  test.skipIf(!has(shell)).each([
    ['commands', ['flotilla', ''], 'kv'],
    ['subcommands', ['flotilla', 'kv', ''], 'get'],
    ['arguments of a few words', ['flotilla', 'completion', ''], 'zsh'],
    ['options', ['flotilla', 'kv', 'get', '--'], '--json'],
    ['values of options', ['flotilla', 'kv', 'get', '--consistency', ''], 'stale'],
  ])('completes %s', (_, words, expected) => {
    const asked = ASK[shell](completionScript(shell, commandWords(program)), words);
    const { stdout, stderr } = spawnSync(shell, ['-c', asked], { encoding: 'utf8' });
    expect(stderr).toBe('');
    expect(stdout.split('\n')).toContain(expected);
  });
});
