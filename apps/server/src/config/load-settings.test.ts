import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { loadSettings, type SettingInputs } from './load-settings.js';
import { flagOf, type Setting, variableOf } from './setting.js';

const settings: readonly Setting[] = [
  { name: 'electionTimeoutMs', kind: 'number', default: 500, description: '' },
  { name: 'listen', kind: 'list', default: ['ws://127.0.0.1:1'], description: '' },
  { name: 'preVote', kind: 'boolean', default: true, description: '' },
  { name: 'dataFolder', kind: 'path', default: undefined, description: '' },
  { name: 'nodeName', kind: 'string', default: undefined, description: '' },
];
const nothing: SettingInputs = {
  settings,
  flags: new Map(),
  environment: {},
  file: undefined,
  otherVariables: ['FLOTILLA_ENDPOINTS'],
};

let folder = '';
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'flotilla-settings-'));
});
afterAll(async () => await rm(folder, { recursive: true }));

async function fileWith(text: string | Uint8Array): Promise<string> {
  const path = join(folder, `${Math.random()}.json`);
  await writeFile(path, text);
  return path;
}

describe('settings', () => {
  test('a setting has the same name as a flag, a variable and a key in the file', () => {
    expect(flagOf('electionTimeoutMs')).toBe('--election-timeout-ms');
    expect(variableOf('electionTimeoutMs')).toBe('FLOTILLA_ELECTION_TIMEOUT_MS');
  });

  test('a file may say folder, and give one address for a list, as the options of serve do', async () => {
    const file = await fileWith('{"folder": "/data", "listen": "ws://a:1"}');
    const { values } = await loadSettings({ ...nothing, file });
    expect([values.get('dataFolder'), values.get('listen')]).toEqual(['/data', ['ws://a:1']]);
    const both = await fileWith('{"folder": "/a", "dataFolder": "/b"}');
    await expect(loadSettings({ ...nothing, file: both })).rejects.toMatchObject({ code: 'InvalidConfig' });
  });

  test('the precedence is flags, environment, file, defaults', async () => {
    const file = await fileWith('{"electionTimeoutMs": 1, "nodeName": "f", "preVote": false}');
    const environment = { FLOTILLA_ELECTION_TIMEOUT_MS: '2', FLOTILLA_NODE_NAME: 'e' };
    const { values, sources } = await loadSettings({
      ...nothing,
      file,
      environment,
      flags: new Map([['electionTimeoutMs', '3']]),
    });
    expect(values.get('electionTimeoutMs')).toBe(3);
    expect(values.get('nodeName')).toBe('e');
    expect(values.get('preVote')).toBe(false);
    expect(values.get('listen')).toEqual(['ws://127.0.0.1:1']);
    expect(Object.fromEntries(sources)).toEqual({
      electionTimeoutMs: 'flag',
      nodeName: 'environment',
      preVote: 'file',
      listen: 'default',
    });
  });

  test.each([
    ['comments and a trailing comma', '{\n  // who it is\n  "nodeName": "Käthe",\n}\n'],
    ['a byte order mark and CRLF', '\uFEFF{\r\n  "nodeName": "Käthe"\r\n}\r\n'],
    ['UTF-16', Buffer.from('\uFEFF{"nodeName": "Käthe"}', 'utf16le')],
  ])('a file may have %s', async (_, content) => {
    const { values } = await loadSettings({ ...nothing, file: await fileWith(content) });
    expect(values.get('nodeName')).toBe('Käthe');
  });

  test('a file in a legacy code page is refused with the advice to save it as UTF-8', async () => {
    const file = await fileWith(Buffer.from('{\n"nodeName": "Käthe"}', 'latin1'));
    await expect(loadSettings({ ...nothing, file })).rejects.toMatchObject({
      code: 'InvalidConfig',
      message: expect.stringMatching(/Save the file as UTF-8/),
    });
  });

  test('flags and variables separate list items with commas', async () => {
    const { values } = await loadSettings({ ...nothing, environment: { FLOTILLA_LISTEN: 'ws://a:1, ws://b:2' } });
    expect(values.get('listen')).toEqual(['ws://a:1', 'ws://b:2']);
  });

  test('the file and the environment take units and ~', async () => {
    const file = await fileWith('{"electionTimeoutMs": "2s", "dataFolder": "~/data"}');
    const environment = { FLOTILLA_ELECTION_TIMEOUT_MS: '2s', FLOTILLA_DATA_FOLDER: '~/data' };
    for (const given of [{ file }, { environment }]) {
      const { values } = await loadSettings({ ...nothing, ...given });
      expect(Object.fromEntries(values)).toMatchObject({
        electionTimeoutMs: 2_000,
        dataFolder: join(homedir(), 'data'),
      });
    }
  });

  test.each([
    ['a Windows path that is not JSON', { text: String.raw`{"dataFolder": "C:\Users"}` }, /backslash twice/],
    ['a Windows path that is JSON', { text: String.raw`{"dataFolder": "data\new"}` }, /backslash twice/],
    ['an unknown key in the file', { text: '{"electionTimeout": 1}' }, /electionTimeout.*electionTimeoutMs/],
    ['an unknown variable', { environment: { FLOTILLA_PREVOTE: 'true' } }, /FLOTILLA_PREVOTE.*FLOTILLA_PRE_VOTE/],
    ['invalid JSON', { text: '{' }, /not valid JSON/],
    ['a syntax error in line 3', { text: '{\n  "preVote": true\n  "seeds": []\n}' }, /line 3: /],
    ['a setting with two values', { text: '{"preVote": true,\n"preVote": false}' }, /preVote.*line 1 and in line 2/],
    ['JSON that is not an object', { text: '[]' }, /one JSON object/],
    ['a value of the wrong kind in the file', { text: '{"preVote": "yes"}' }, /preVote.*boolean/],
    ['an invalid number', { environment: { FLOTILLA_ELECTION_TIMEOUT_MS: 'soon' } }, /must be a number/],
    ['an invalid boolean', { flags: new Map([['preVote', 'maybe']]) }, /true or false/],
  ])(
    '%s is refused with a helpful message',
    async (
      _,
      {
        text,
        environment,
        flags,
      }: { text?: string; environment?: Record<string, string>; flags?: Map<string, string> },
      message,
    ) => {
      const file = text === undefined ? undefined : await fileWith(text);
      const loaded = loadSettings({ ...nothing, file, environment: environment ?? {}, flags: flags ?? new Map() });
      await expect(loaded).rejects.toMatchObject({ code: 'InvalidConfig', message: expect.stringMatching(message) });
    },
  );

  test('service variables of Kubernetes and Docker are not mistaken for settings', async () => {
    const environment = {
      FLOTILLA_SERVICE_HOST: '10.96.0.7',
      FLOTILLA_SERVICE_PORT: '7101',
      FLOTILLA_SERVICE_PORT_PEERS: '7101',
      FLOTILLA_PORT: 'tcp://10.96.0.7:7101',
      FLOTILLA_PORT_7101_TCP: 'tcp://10.96.0.7:7101',
      FLOTILLA_PORT_7101_TCP_PROTO: 'tcp',
      FLOTILLA_PORT_7101_TCP_PORT: '7101',
      FLOTILLA_PORT_7101_TCP_ADDR: 'fd00::7',
      FLOTILLA_HTTP_SERVICE_HOST: '10.96.0.8',
      FLOTILLA_HTTP_PORT: 'tcp://10.96.0.8:7201',
      FLOTILLA_HTTP_PORT_7201_UDP_ADDR: '10.96.0.8',
      FLOTILLA_NAME: '/web/flotilla',
      FLOTILLA_ENV_NODE_VERSION: '24',
    };
    const { sources, serviceVariables } = await loadSettings({ ...nothing, environment });
    expect([...sources.values()]).not.toContain('environment');
    expect(serviceVariables).toEqual(Object.keys(environment));
  });

  test.each([
    ['FLOTILLA_PORT', '7101'],
    ['FLOTILLA_NAME', 'node-1'],
    ['FLOTILLA_SERVICE_HOST', 'my host'],
    ['FLOTILLA_LISTN', 'ws://127.0.0.1:7101'],
  ])('%s=%s is a misspelt setting', async (variable, text) => {
    await expect(loadSettings({ ...nothing, environment: { [variable]: text } })).rejects.toMatchObject({
      code: 'InvalidConfig',
      message: expect.stringMatching(new RegExp(`"${variable}" .*did you mean "FLOTILLA_`)),
    });
  });

  test('FLOTILLA_ variables that are not settings are ignored', async () => {
    const { values } = await loadSettings({
      ...nothing,
      environment: { FLOTILLA_ENDPOINTS: 'ws://x:1', PATH: '/bin' },
    });
    expect(values.size).toBe(3);
  });
});

test('an empty flag or variable is refused for a list whose absence opens something, and for no other', async () => {
  const guarded: Setting = { name: 'hosts', kind: 'list', description: '', withoutIt: 'accept all' };
  const inputs = { ...nothing, settings: [...settings, guarded] };
  for (const given of [{ environment: { FLOTILLA_HOSTS: '' } }, { flags: new Map([['hosts', ' , ']]) }])
    await expect(loadSettings({ ...inputs, ...given })).rejects.toMatchObject({ code: 'InvalidConfig' });
  expect((await loadSettings({ ...inputs, environment: { FLOTILLA_LISTEN: '' } })).values.get('listen')).toEqual([]);
});
