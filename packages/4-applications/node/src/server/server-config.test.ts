import { expect, test } from 'vitest';
import { SpiffePolicy } from '../spiffe/spiffe-policy.js';
import { checkListenAddresses, type ServerConfig, validateConfig } from './server-config.js';

const TLS = { ca: 'ca.pem', cert: 'cert.pem', key: 'key.pem' };

function refusal(
  listen: readonly string[],
  changes: Partial<ServerConfig> = {},
  advertise?: readonly string[],
): string {
  const config = { node: { listen, advertise }, tls: undefined, allowPlain: false, listenPages: [], ...changes };
  try {
    checkListenAddresses(config as unknown as ServerConfig);
    return 'none';
  } catch (error) {
    return String(error);
  }
}

test.each<[string, readonly string[], Partial<ServerConfig>]>([
  ['ws: is accepted on loopback and with a host name', ['ws://127.0.0.1:1', 'ws://[::1]:1', 'ws://db:1'], {}],
  ['ws: is accepted on any address with allowPlain', ['ws://0.0.0.0:1'], { allowPlain: true }],
  [
    'wss:, quic: and wt: are accepted with certificates',
    ['wss://0.0.0.0:1', 'quic://0.0.0.0:1', 'wt://0.0.0.0:2'],
    { tls: TLS },
  ],
  ['port 0 may be listed twice', ['ws://127.0.0.1:0', 'ws://127.0.0.1:0'], {}],
])('%s', (_, listen, changes) => {
  expect(refusal(listen, changes, ['wss://db.example:1'])).toBe('none');
});

test.each<[string, readonly string[], Partial<ServerConfig>, RegExp]>([
  ['an unknown scheme', ['tcp://127.0.0.1:1'], {}, /InvalidConfig: listen: must begin with ws:.*got tcp:/],
  ['ws: beyond loopback', ['ws://0.0.0.0:1'], {}, /InvalidConfig: listen: plain ws:\/\/0\.0\.0\.0:1 .*--allow-plain/],
  ['wss: without certificates', ['wss://127.0.0.1:1'], {}, /InvalidConfig: listen: wss:.* needs certificates/],
  ['wt: without certificates', ['wt://127.0.0.1:1'], {}, /InvalidConfig: listen: wt:.* needs certificates/],
  [
    'a duplicate address',
    ['ws://127.0.0.1:1', 'wss://127.0.0.1:1'],
    { tls: TLS },
    /InvalidConfig: listen: wss:.* listened on twice/,
  ],
  [
    'a bad address in listenPages',
    ['tcp://a:1'],
    { listenPages: ['tcp://a:1'] },
    /InvalidConfig: listenPages: .*got tcp:/,
  ],
  ['quic: for pages', ['quic://a:1'], { listenPages: ['quic://a:1'], tls: TLS }, /listenPages: .*no raw QUIC/],
  ['one address for peers and pages', ['ws://a:0', 'ws://a:0'], { listenPages: ['ws://a:0'] }, /listenPages: .*twice/],
])('%s is refused, and the error names the setting', (_, listen, changes, why) => {
  expect(refusal(listen, changes)).toMatch(why);
});

test.each(['ws://0.0.0.0:1', 'ws://[::]:1'])(
  'listening on the wildcard %s requires an advertise address',
  (address) => {
    expect(refusal([address], { allowPlain: true })).toMatch(
      /InvalidConfig: advertise: .*every address of this computer/,
    );
  },
);

test.each(['ws://0.0.0.0:1', 'ws://[::]:1', 'ws://10.0.0.1:0'])('%s cannot be advertised', (address) => {
  expect(refusal([], {}, [address])).toMatch(/InvalidConfig: advertise: .*cannot be dialled by other nodes/);
});

test.each<[RegExp, Partial<ServerConfig['node']>, Partial<ServerConfig>]>([
  [/spiffeMembers: needs certificates/, {}, { tls: undefined }],
  [/listen: ws:.* authenticates nobody/, { listen: ['ws://127.0.0.1:1'] }, {}],
  [/listen: quic:.* QUIC checks a DNS name/, { listen: ['quic://127.0.0.1:1'] }, {}],
  [/listenPages: wt:/, {}, { listenPages: ['wt://127.0.0.1:2'] }],
  [/seeds: quic:/, { seeds: ['quic://127.0.0.1:1'] }, {}],
])('SPIFFE settings are refused where they cannot hold: %s', (reason, node, changes) => {
  const spiffe = SpiffePolicy.ofServer({ spiffeMembers: 'spiffe://example.org/db' });
  const config = { tls: TLS, spiffe, listenPages: [], allowedOrigins: [], ...changes };
  const addresses = ['wss://127.0.0.1:1'];
  expect(() =>
    validateConfig({ ...config, node: { listen: addresses, seeds: addresses, ...node } } as ServerConfig),
  ).toThrow(reason);
});
