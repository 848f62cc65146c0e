import { expect, test } from 'vitest';
import { typedCommand } from './typed-command.js';

const program = '/srv/app/node_modules/flotilla/dist/bin/flotilla.js';

test.each([
  ['a clone', '/srv/clone/apps/server/bin/flotilla.js', '/srv/clone'],
  ['the project that installed it', program, '/srv/app'],
  ['a folder of that project', program, '/srv/app/src'],
])('in %s, npx finds the command', (_, file, cwd) => {
  expect(typedCommand({ program: file, cwd, isDeno: false })).toBe('npx flotilla');
});

test('elsewhere, the command is named by its path, because npx would fetch it', () => {
  expect(typedCommand({ program, cwd: '/srv/application', isDeno: false })).toBe(`node ${program}`);
});

test('Deno runs the installed file', () => {
  expect(typedCommand({ program, cwd: '/srv/app', isDeno: true })).toBe(`deno run -A ${program}`);
});
