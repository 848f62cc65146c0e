import { Command } from 'commander';
import { expect, test } from 'vitest';
import { commandsFor } from '../program.js';
import { separateCommand } from './trailing-command.js';

async function separated(line: string): Promise<string> {
  const words = line.split(' ');
  const program = new Command();
  for (const command of await commandsFor(words[0], program)) program.addCommand(command);
  return separateCommand(words, program).join(' ');
}

test.each([
  ['lock job ./run --json -n', 'lock -- job ./run --json -n'],
  ['lock job git checkout -- file', 'lock -- job git checkout -- file'],
  ['lock job --ttl-ms 3000 --try -- ./run -x', 'lock --ttl-ms 3000 --try -- job ./run -x'],
  ['lock --ttl-ms=3000 job --shared ./run', 'lock --ttl-ms=3000 --shared -- job ./run'],
  ['lock -xnE 9 -w5 job ./run', 'lock -xnE 9 -w5 -- job ./run'],
  ['lock -- -job ./run -n', 'lock -- -job ./run -n'],
  ['lock -- job -- ./run', 'lock -- job ./run'],
  ['lock job --', 'lock -- job '],
  ['kv update doc --default {} jq -c .n+=1', 'kv update --default {} -- doc jq -c .n+=1'],
  ['elect job --value -- ./run --value b', 'elect --value -- -- job ./run --value b'],
])('%s is read as %s', async (line, expected) => {
  expect(await separated(line)).toBe(expected);
});

test.each([
  'lock job --json',
  'lock -- job',
  'lock job -c true',
  'lock job --ttl-ms',
  'lock --help',
  'kv put a b --json',
])('%s has no command, and stays as it is', async (line) => {
  expect(await separated(line)).toBe(line);
});
