import { type Fields, kindOf } from '@flotilla/machine-format/internal';

/**
 * Whether code that expects `sample` can use `value`: it has the same types and fields. An empty collection in the
 * sample says nothing about its entries, so only an empty one fits it.
 */
export function hasShapeOf(sample: unknown, value: unknown): boolean {
  const kind = kindOf(sample);
  if (kind !== kindOf(value) || typeof sample !== typeof value) return false;
  if (kind === 'object') {
    const names = Object.keys(sample as Fields);
    const fits = (name: string): boolean => hasShapeOf((sample as Fields)[name], (value as Fields)[name]);
    return names.length === Object.keys(value as Fields).length && names.every(fits);
  }
  if (kind !== 'array' && kind !== 'map' && kind !== 'set') return true;
  const samples = [...(sample as Iterable<unknown>)];
  return [...(value as Iterable<unknown>)].every((item, at) => hasShapeOf(samples[at < samples.length ? at : 0], item));
}
