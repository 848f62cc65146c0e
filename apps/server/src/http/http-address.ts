import { FlotillaError } from '@flotilla/errors';

/** The parts of an `http:` URL to listen on. @throws {FlotillaError} InvalidConfig */
export function parseHttpAddress(address: string): URL {
  const url = URL.canParse(address) ? new URL(address) : undefined;
  if (url !== undefined && url.protocol === 'http:' && url.pathname === '/') return url;
  throw new FlotillaError('InvalidConfig', {
    message: `http: "${address}" must be a URL such as http://127.0.0.1:7201`,
    details: { key: 'http', reason: 'no http URL' },
  });
}
