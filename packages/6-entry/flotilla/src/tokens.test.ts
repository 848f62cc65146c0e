import { LocalCluster } from '@flotilla/testing';
import { expect, test } from 'vitest';
import { steppedRuntime } from '../../../1-basics/runtime/test/stepped-runtime.js';
import { createTokenKey, signToken } from './tokens.js';

test('a signed token has its grants in a LocalCluster, until its key is removed', async () => {
  await using runtime = steppedRuntime();
  await using cluster = await LocalCluster.start({ nodes: 1, runtime });
  const { privateKey, publicKey } = await createTokenKey();
  const { tokens } = cluster.client.admin;
  await tokens.addKey(publicKey);
  const token = await signToken(privateKey, {
    runtime,
    subject: 'ada',
    grants: [{ prefix: 'ada/', allow: ['write'] }],
  });
  await using ada = await cluster.connect({ token });
  await ada.put('ada/name', 'Ada');
  await expect(ada.get('ada/name')).rejects.toThrow('PermissionDenied');
  await tokens.removeKey(publicKey.kid);
  await expect(cluster.connect({ token })).rejects.toThrow('Unauthorized');
});
