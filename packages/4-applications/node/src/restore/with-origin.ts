import { type BackupOrigin, GROUP_OF_KEYS, originPair } from '@flotilla/backups/internal';
import type { BackupParts } from '@flotilla/kv/internal/backup';
import { type StoredPair, toOneByteString } from '@flotilla/protocol/internal';

/** Adds the key that tells a restored cluster from which point it comes. The pairs stay in the order of their keys. */
export async function* withOrigin(parts: BackupParts, origin: BackupOrigin): BackupParts {
  const added = originPair(origin);
  const addedKey = toOneByteString(added.key);
  const keyOf = ({ key }: StoredPair): string => toOneByteString(key);
  let isDue = false;
  for (;;) {
    const { done, value: part } = await parts.next();
    if (isDue && (done === true || part.kind !== 'pairs')) {
      isDue = false;
      yield { kind: 'pairs', pairs: [added] };
    }
    if (done === true) return part;
    if (part.kind === 'group') isDue = part.group === GROUP_OF_KEYS;
    if (isDue && part.kind === 'pairs' && part.pairs.slice(-1).some((pair) => keyOf(pair) >= addedKey)) {
      isDue = false;
      const [before, after] = [
        part.pairs.filter((pair) => keyOf(pair) < addedKey),
        part.pairs.filter((pair) => keyOf(pair) > addedKey),
      ];
      yield { kind: 'pairs', pairs: [...before, added, ...after] };
    } else yield part;
  }
}
