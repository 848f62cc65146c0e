import {
  CLUSTER_SETTINGS,
  type ClusterNodeConfig,
  type ConfigSetting,
  type ConfigSettingKind,
  type ConfigSettings,
  isSetting,
} from '@flotilla/cluster/internal';
import { invalidConfig } from '@flotilla/errors/internal';
import type { Setting, SettingKind, SettingValue } from './setting.js';

const KINDS: Readonly<Record<ConfigSettingKind, SettingKind>> = {
  integer: 'number',
  boolean: 'boolean',
  text: 'string',
  addresses: 'list',
  integers: 'list',
  labels: 'list',
};

/** Every setting of the node itself, derived from `CLUSTER_SETTINGS`. */
export const NODE_SETTINGS: readonly Setting[] = flattened(CLUSTER_SETTINGS, '');

function flattened(settings: ConfigSettings, group: string): Setting[] {
  return Object.entries(settings).flatMap(([key, entry]) => {
    const name = flatName(group, key);
    if (!isSetting(entry)) return flattened(entry, name);
    const { kind, description } = entry;
    return [{ name, kind: KINDS[kind], default: entry.default as Setting['default'], description }];
  });
}

/** `maxAttempts` in `joinRetry` is the setting `joinRetryMaxAttempts`. */
function flatName(group: string, key: string): string {
  return group === '' ? key : `${group}${key.charAt(0).toUpperCase()}${key.slice(1)}`;
}

/**
 * The configuration of the node that these values make. The node itself checks them.
 * @throws {FlotillaError} InvalidConfig for a list of numbers with something else in it
 */
export function nodeConfig(values: ReadonlyMap<string, SettingValue>): ClusterNodeConfig {
  return gathered(CLUSTER_SETTINGS, '', values) as ClusterNodeConfig;
}

function gathered(settings: ConfigSettings, group: string, values: ReadonlyMap<string, SettingValue>): object {
  const entries = Object.entries(settings).map(([key, entry]) => {
    const name = flatName(group, key);
    return [key, isSetting(entry) ? valueOf(name, entry, values) : gathered(entry, name, values)];
  });
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

function valueOf(name: string, { kind }: ConfigSetting, values: ReadonlyMap<string, SettingValue>): unknown {
  const value = values.get(name);
  return kind === 'integers' && value !== undefined
    ? (value as readonly string[]).map((text) => integer(name, text))
    : value;
}

function integer(key: string, text: string): number {
  const value = Number(text);
  if (Number.isInteger(value) && text.trim() !== '') return value;
  throw invalidConfig(key, `must be a list of integers, got "${text}"`);
}
