import { Command } from 'commander';
import { expect, test } from 'vitest';
import { commandsFor } from './program.js';

const namesFor = async (word: string | undefined): Promise<string[]> =>
  (await commandsFor(word, new Command())).map((command) => command.name());

test('the name of a command loads that command alone', async () => {
  const names = (await namesFor(undefined)).filter((name) => name !== 'completion');
  for (const name of names) expect(await namesFor(name)).toEqual([name]);
});

test.each(['help', '--help', 'completion', 'stauts', 'constructor'])('"%s" loads all commands', async (word) => {
  expect(await namesFor(word)).toEqual(await namesFor(undefined));
});
