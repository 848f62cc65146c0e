import { FlotillaError, invalidConfig, unsetOption } from '@flotilla/errors/internal';
import { parsePath } from '@flotilla/node/internal';
import { closest } from 'fastest-levenshtein';
import { readConfigFile } from './read-config-file.js';
import { flagOf, type Setting, type SettingValue, splitList, variableOf } from './setting.js';
import { parseNumber, unitOf } from './units.js';

/** Where a value came from, in order of precedence. */
export type SettingSource = 'flag' | 'environment' | 'file' | 'default';

/** All settings with their values and where each came from. */
export interface LoadedSettings {
  readonly values: ReadonlyMap<string, SettingValue>;
  readonly sources: ReadonlyMap<string, SettingSource>;
  /** Variables that begin as settings do, and describe a service of Kubernetes or Docker. */
  readonly serviceVariables: readonly string[];
}

export interface SettingInputs {
  readonly settings: readonly Setting[];
  /** By setting name; what the command line gave, with its paths parsed. */
  readonly flags: ReadonlyMap<string, string | boolean>;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Path of a JSON file; undefined: none. */
  readonly file: string | undefined;
  /** FLOTILLA_ variables that are not settings. */
  readonly otherVariables: readonly string[];
}

/**
 * Reads settings: flags over FLOTILLA_* variables over the file over defaults.
 *
 * @throws {FlotillaError} InvalidConfig for an unknown key (with the nearest name), or a value of the wrong kind.
 */
export async function loadSettings(inputs: SettingInputs): Promise<LoadedSettings> {
  const values = new Map<string, SettingValue>();
  const sources = new Map<string, SettingSource>();
  const put = (setting: Setting, value: SettingValue, source: SettingSource): void => {
    const isRawPath = setting.kind === 'path' && source !== 'flag';
    values.set(setting.name, isRawPath ? parsePath(value as string, setting.name) : value);
    sources.set(setting.name, source);
  };
  for (const setting of inputs.settings) if (setting.default !== undefined) put(setting, setting.default, 'default');
  for (const [setting, value] of await fromFile(inputs)) put(setting, value, 'file');
  const { found, serviceVariables } = fromEnvironment(inputs);
  for (const [setting, value] of found) put(setting, value, 'environment');
  for (const setting of inputs.settings) {
    const given = inputs.flags.get(setting.name);
    if (given !== undefined) put(setting, parse(setting, given, flagOf(setting.name)), 'flag');
  }
  return { values, sources, serviceVariables };
}

/** A file may name a setting as the options of `serve` do. */
const OPTION_NAMES: ReadonlyMap<string, string> = new Map([['folder', 'dataFolder']]);

async function fromFile({ file, settings }: SettingInputs): Promise<[Setting, SettingValue][]> {
  if (file === undefined) return [];
  const names = settings.map(({ name }) => name);
  const entries = await readConfigFile(file);
  return entries.map(({ name, value, line }) => {
    const meant = OPTION_NAMES.get(name) ?? name;
    const setting = settings.find((candidate) => candidate.name === meant);
    const where = `in ${file}, line ${line}`;
    if (meant !== name && entries.some((entry) => entry.name === meant))
      throw invalidSetting(meant, `${name} ${where} is another name for ${meant}; give only one of them`);
    if (setting === undefined) throw unknownSetting(name, where, names);
    return [setting, check(setting, value, `${name} ${where}`)];
  });
}

function fromEnvironment({ environment, settings, otherVariables }: SettingInputs): {
  readonly found: readonly (readonly [Setting, SettingValue])[];
  readonly serviceVariables: readonly string[];
} {
  const byVariable = new Map(settings.map((setting) => [variableOf(setting.name), setting]));
  const found: [Setting, SettingValue][] = [];
  const serviceVariables: string[] = [];
  for (const [variable, text] of Object.entries(environment)) {
    if (!variable.startsWith('FLOTILLA_') || text === undefined || otherVariables.includes(variable)) continue;
    const setting = byVariable.get(variable);
    if (setting === undefined && isServiceVariable(variable, text)) {
      serviceVariables.push(variable);
      continue;
    }
    if (setting === undefined)
      throw unknownSetting(variable, 'in the environment', [...byVariable.keys(), ...otherVariables]);
    found.push([setting, parse(setting, text, variable)]);
  }
  return { found, serviceVariables };
}

/** Parses the text of a flag or variable. `true` is a flag without a value. */
function parse(setting: Setting, text: string | boolean, where: string): SettingValue {
  switch (setting.kind) {
    case 'boolean':
      if (text === true || text === 'true' || text === '1') return true;
      if (text === false || text === 'false' || text === '0') return false;
      throw invalidSetting(setting.name, `${where} must be true or false, not ${JSON.stringify(text)}`);
    case 'number': {
      const unit = unitOf(setting.name);
      const number = parseNumber(String(text), unit);
      if (Number.isFinite(number)) return number;
      const expected = unit === undefined ? 'a number' : `a number ${unit.expected}`;
      throw invalidSetting(setting.name, `${where} must be ${expected}, not ${JSON.stringify(text)}`);
    }
    case 'list': {
      const items = typeof text === 'string' ? splitList(text) : [];
      if (items.length === 0 && setting.withoutIt !== undefined) throw unsetOption(where, '', setting.withoutIt);
      return items;
    }
    case 'path':
    case 'string':
      if (typeof text !== 'string' || text === '') throw invalidSetting(setting.name, `${where} must not be empty`);
      return text;
  }
}

/** Checks the JSON type of a value from the config file. A number with a unit is a string. */
function check(setting: Setting, value: unknown, where: string): SettingValue {
  const hasUnit = setting.kind === 'number' && unitOf(setting.name) !== undefined;
  if (setting.kind === 'list' && typeof value === 'string' && value !== '') return [value];
  if (hasUnit && typeof value === 'string') return parse(setting, value, where);
  const fits =
    setting.kind === 'list'
      ? Array.isArray(value) && value.every((part) => typeof part === 'string')
      : typeof value === (setting.kind === 'path' ? 'string' : setting.kind) && value !== '';
  if (!fits)
    throw invalidSetting(
      setting.name,
      `${where} must be a ${setting.kind}${setting.kind === 'list' ? ' of strings' : ''}`,
    );
  return value as SettingValue;
}

function unknownSetting(key: string, where: string, known: readonly string[]): FlotillaError<'InvalidConfig'> {
  const nearest = closest(key, [...known]);
  const reason = `unknown setting "${key}" ${where}; did you mean "${nearest}"?`;
  return new FlotillaError('InvalidConfig', { message: reason, details: { key, reason, nearest } });
}

/** The reason already names the flag, variable or line. */
function invalidSetting(key: string, reason: string): FlotillaError<'InvalidConfig'> {
  return invalidConfig(key, reason, { message: reason });
}

/**
 * Variables that Kubernetes sets in each pod for every service of the namespace, and Docker for every linked container.
 * For a service named flotilla, or flotilla-something, they look like settings of ours.
 */
const SERVICE_VARIABLES: readonly { readonly name: RegExp; readonly value: RegExp }[] = [
  { name: /_SERVICE_HOST$/, value: /^[\da-f.:]+$/i },
  { name: /_SERVICE_PORT(_[A-Z\d_]+)?$/, value: /^\d+$/ },
  { name: /_PORT(_\d+_(TCP|UDP|SCTP))?$/, value: /^(tcp|udp|sctp):\/\// },
  { name: /_PORT_\d+_(TCP|UDP|SCTP)_(PROTO|PORT|ADDR)$/, value: /^[\da-z.:]+$/i },
  { name: /_NAME$/, value: /^\/[^/]+\/[^/]+$/ },
  { name: /_ENV_/, value: /^/ },
];

/** Whether a variable describes a service, and is not a misspelt setting. */
function isServiceVariable(variable: string, text: string): boolean {
  return SERVICE_VARIABLES.some(({ name, value }) => name.test(variable) && value.test(text));
}
