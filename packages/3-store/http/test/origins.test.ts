import { expect, test } from 'vitest';
import { RealCluster } from '../../client/test/real-cluster.js';
import { httpApi } from '../src/index.js';
import { Caller } from './caller.js';

async function served(body: (caller: Caller) => Promise<void>) {
  const cluster = await RealCluster.start({ seed: 1, config: { numGroups: 1 } });
  const api = httpApi(await cluster.connect(), { auth: 'none', allowedOrigins: ['https://app.example'] });
  await cluster.settle(body(new Caller(api)));
}

test('a foreign origin changes nothing', () =>
  served(async (caller) => {
    const foreign = caller.with({ origin: 'https://other.example' });
    expect(await foreign.verdict('POST /add/a', '1')).toBe('403 PermissionDenied');
    expect((await caller.fetch('GET /kv/a')).status).toBe(404);
  }));

test('a preflight allows its origin, and the headers that it asks for', () =>
  served(async (caller) => {
    const page = caller.with({
      origin: 'https://app.example',
      'access-control-request-headers': 'baggage,traceparent',
    });
    const { headers } = await page.fetch('OPTIONS /kv/a');
    expect(headers.get('access-control-allow-origin')).toBe('https://app.example');
    expect(headers.get('access-control-allow-headers')).toMatch(/^authorization, .*, baggage, traceparent$/);
  }));
