import { join } from 'node:path';
import { Command } from 'commander';
import { expect, test } from 'vitest';
import { normalizeValues, wholeNumber } from './flag-values.js';

function read(line: string): { values: Record<string, unknown>; warnings: string[] } {
  const command = new Command()
    .exitOverride()
    .configureOutput({ outputError: () => undefined })
    .argument('[file]')
    .option('--seeds <a,b,…>', '', 'default')
    .option('--add <pin|file...>')
    .option('--out <folder>')
    .option('--prefix <key>')
    .option('--ttl-ms <ms>', '', wholeNumber(1, 60_000));
  const warnings: string[] = [];
  const warn = (message: string): void => void warnings.push(message);
  normalizeValues(command, { isWindows: false, home: () => '/ada', exists: () => false, warn });
  command.parse(line.split(' '), { from: 'user' });
  return { values: { ...command.opts(), file: command.processedArgs[0] }, warnings };
}

test('a repeated list flag collects all values and drops its default', () => {
  expect(read('--seeds a,b --add 1 2 --seeds=c --add 3')).toEqual({
    values: { seeds: 'a,b,c', add: ['1', '2', '3'] },
    warnings: [],
  });
});

test('any other repeated flag takes the last value, and warns if the values differ', () => {
  expect(read('--prefix a --prefix b --ttl-ms 5s --ttl-ms 5000')).toMatchObject({
    values: { prefix: 'b', ttlMs: 5_000 },
    warnings: ['--prefix takes one value, got "a" and "b"; using the last'],
  });
});

test('~ is expanded in paths, and nowhere else', () => {
  const path = join('/ada', 'x');
  expect(read('~/x --out=~/x --prefix=~/x --add=~/x').values).toMatchObject({
    file: path,
    out: path,
    add: [path],
    prefix: '~/x',
  });
});

test('bounds also apply to a number with a unit', () => {
  expect(() => read('--ttl-ms 2m')).toThrow(/from 1 to 60000/);
  expect(() => read('--ttl-ms 2GB')).toThrow(/a duration such as 5s/);
});
