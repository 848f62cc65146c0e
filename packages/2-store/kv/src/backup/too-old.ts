import { type FlotillaError, incompatibleVersion } from '@flotilla/errors/internal';
import { FeatureLevel } from '@flotilla/wire/internal';

export function tooOld(node: number): FlotillaError {
  const level = `cluster level ${FeatureLevel.exactBackups}`;
  return incompatibleVersion(level, 'a lower level', `an exact backup needs ${level}, which node ${node} lacks`);
}
