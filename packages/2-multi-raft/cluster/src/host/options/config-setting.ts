import { isFlotillaError } from '@flotilla/errors';
import { booleanOption, integerOption, knownOptions, refuseOption } from './option-checks.js';

/** The shape of a setting's value. */
export type ConfigSettingKind = 'integer' | 'boolean' | 'text' | 'addresses' | 'integers' | 'labels';

/** One setting: its default, its check, and a line of help. Checks, command-line flags and help are derived from it. */
export interface ConfigSetting<T = unknown> {
  readonly kind: ConfigSettingKind;
  /** One line, for `flotilla serve --help`. */
  readonly description: string;
  /** Undefined: none; the description says what applies. */
  readonly default: T | undefined;
  /**
   * @param key the setting's name, for errors
   * @param canonical the canonical form of an address; throws if it is invalid
   * @throws InvalidConfig
   */
  readonly check: (key: string, value: unknown, canonical: (address: string) => string) => T;
}

/** A setting for each value of a configuration `C`, including nested ones. */
export type SettingsFor<C> = {
  readonly [K in keyof C]-?: NonNullable<C[K]> extends number | string | boolean | readonly unknown[]
    ? ConfigSetting<NonNullable<C[K]>>
    : SettingsFor<NonNullable<C[K]>>;
};

/** Settings by name. */
export interface ConfigSettings {
  readonly [name: string]: ConfigSetting | ConfigSettings;
}

/** Whether the entry is a setting, and not a section of settings. */
export function isSetting(entry: ConfigSetting | ConfigSettings): entry is ConfigSetting {
  return typeof entry.kind === 'string';
}

/**
 * Fills in defaults and checks every value. Omits settings without a value or default.
 *
 * @param path The prefix of nested settings, such as `compaction.`
 * @throws InvalidConfig naming an invalid or unknown setting
 */
export function checkSettings(
  settings: ConfigSettings,
  given: object | undefined,
  canonical: (address: string) => string,
  path = '',
): object {
  const known = new Map<string, unknown>(Object.entries(knownOptions(path, given, Object.keys(settings))));
  const checked = Object.entries(settings).map(([name, entry]) => {
    const key = `${path}${name}`;
    const value = known.get(name);
    if (!isSetting(entry)) return [name, checkSettings(entry, value as object | undefined, canonical, `${key}.`)];
    const present = value ?? entry.default;
    return [name, present === undefined ? undefined : entry.check(key, present, canonical)];
  });
  return Object.fromEntries(checked.filter(([, value]) => value !== undefined));
}

/** The defaults of the settings that have one. */
export function defaultsOf(settings: ConfigSettings): object {
  const defaults = Object.entries(settings).map(([name, entry]) => [
    name,
    isSetting(entry) ? entry.default : defaultsOf(entry),
  ]);
  return Object.fromEntries(defaults.filter(([, value]) => value !== undefined));
}

/** The same settings without defaults, for values whose default depends on more than the configuration. */
export function withoutDefaults<C>(settings: SettingsFor<C>): SettingsFor<C> {
  const entries = Object.entries<ConfigSetting>(settings as Readonly<Record<string, ConfigSetting>>);
  return Object.fromEntries(entries.map(([name, entry]) => [name, { ...entry, default: undefined }])) as SettingsFor<C>;
}

/** An integer from `min` to `max`. */
export function integer(
  description: string,
  rule: { readonly min: number; readonly max?: number; readonly default?: number },
): ConfigSetting<number> {
  const check = (key: string, value: unknown): number => integerOption(key, value, rule.min, rule.max);
  return { kind: 'integer', description, default: rule.default, check };
}

/** True or false. */
export function boolean(description: string, fallback: boolean): ConfigSetting<boolean> {
  return { kind: 'boolean', description, default: fallback, check: booleanOption };
}

/** A string of 1 to `max` characters. */
export function text(description: string, max: number): ConfigSetting<string> {
  const check = (key: string, value: unknown): string =>
    typeof value === 'string' && value.length > 0 && value.length <= max
      ? value
      : refuseOption(key, `must be a string of 1 to ${max} characters`);
  return { kind: 'text', description, default: undefined, check };
}

/** A list of addresses, which come out in canonical form. */
export function addresses(description: string, fallback?: readonly string[]): ConfigSetting<readonly string[]> {
  return {
    kind: 'addresses',
    description,
    default: fallback,
    check: (key, value, canonical) => listOf(key, value).map((address) => canonicalAddress(key, address, canonical)),
  };
}

/** A list of integers from `min` to `max`; empty by default. */
export function integers(
  description: string,
  rule: { readonly min: number; readonly max: number },
): ConfigSetting<readonly number[]> {
  const check = (key: string, value: unknown): readonly number[] =>
    listOf(key, value).map((each) => integerOption(key, each, rule.min, rule.max));
  return { kind: 'integers', description, default: [], check };
}

const LABELS_MAX = 8;
/** As in Kubernetes, a name may have a prefix. A whole label fits the 256 bytes that nodes read of one. */
const LABEL = /^(?:[\w.-]{1,120}\/)?[\w.-]{1,63}=[\w.-]{1,63}$/;

/**
 * At most 8 labels, such as `zone=a`, with one value each. Sorted and deduplicated, so that equal sets compare equal.
 */
export function labels(description: string): ConfigSetting<readonly string[]> {
  const check = (key: string, value: unknown): readonly string[] => {
    const sorted = distinctLabels(key, value).toSorted();
    const at = sorted.findIndex((label, place) => label.split('=')[0] === sorted[place + 1]?.split('=')[0]);
    return at === -1 ? sorted : refuseOption(key, `a label has one value, got ${sorted[at]} and ${sorted[at + 1]}`);
  };
  return { kind: 'labels', description, default: [], check };
}

/** At most 8 labels whose order matters. A name may occur with several values. */
export function orderedLabels(description: string): ConfigSetting<readonly string[]> {
  return { kind: 'labels', description, default: [], check: distinctLabels };
}

function distinctLabels(key: string, value: unknown): readonly string[] {
  const given = listOf(key, value);
  if (given.length > LABELS_MAX) return refuseOption(key, `must be at most ${LABELS_MAX} labels, got ${given.length}`);
  return [...new Set(given.map((label) => labelOf(key, label)))];
}

function labelOf(key: string, value: unknown): string {
  if (typeof value === 'string' && LABEL.test(value)) return value;
  const found = JSON.stringify(value)?.slice(0, 130);
  return refuseOption(key, `must look like zone=a, of letters, digits, dots, hyphens and underscores, got ${found}`);
}

function listOf(key: string, value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : refuseOption(key, `must be a list, got ${JSON.stringify(value)}`);
}

function canonicalAddress(key: string, address: unknown, canonical: (address: string) => string): string {
  try {
    return canonical(address as string);
  } catch (error) {
    const reason = isFlotillaError(error, 'InvalidArgument') ? error.details.reason : String(error);
    return refuseOption(key, `must be a URL such as ws://127.0.0.1:7001, got ${JSON.stringify(address)}: ${reason}`);
  }
}
