import type { ConnectionOptions } from './command-options.js';

const CONNECTION_FLAGS = {
  endpoints: '--endpoints',
  tokenFile: '--token-file',
  tlsCa: '--tls-ca',
  tlsCert: '--tls-cert',
  tlsKey: '--tls-key',
  spiffeServers: '--spiffe-servers',
} as const;

/** The flags with which another command reaches the same cluster. */
export function connectionWords(options: ConnectionOptions): readonly string[] {
  const words = Object.entries(CONNECTION_FLAGS).flatMap(([name, flag]) => {
    const value = options[name as keyof typeof CONNECTION_FLAGS];
    return value === undefined ? [] : [flag, value];
  });
  return options.allowPlain === true ? [...words, '--allow-plain'] : words;
}
