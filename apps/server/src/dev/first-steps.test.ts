import { expect, test } from 'vitest';
import { firstSteps, typedCommand } from './first-steps.js';

const nodes = [
  { listen: 'ws://127.0.0.1:7301', http: 'http://127.0.0.1:7302' },
  { listen: 'ws://127.0.0.1:7102', http: 'http://127.0.0.1:7202' },
];

test('a ready cluster offers two commands and its console', () => {
  const text = firstSteps('npx flotilla', nodes, ['ws://127.0.0.1:7301', 'ws://127.0.0.1:7102']);
  expect(text).toContain('  npx flotilla kv put greeting hello\n  npx flotilla kv get greeting\n');
  expect(text).toContain('http://127.0.0.1:7302/console');
});

test.each([[[]], [['ws://127.0.0.1:7101']]])(
  'the suggested commands include --endpoints if the default endpoints are %j',
  (found) => {
    expect(firstSteps('npx flotilla', nodes, found)).toContain(
      'kv get greeting --endpoints ws://127.0.0.1:7301,ws://127.0.0.1:7102\n',
    );
  },
);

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
