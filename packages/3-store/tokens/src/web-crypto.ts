import { invalidConfig } from '@flotilla/errors/internal';

declare const crypto: { readonly subtle?: unknown } | undefined;

/**
 * Call it before the library for signatures, whose own errors would blame the key.
 *
 * @throws {FlotillaError} InvalidConfig
 */
export function checkWebCrypto(): void {
  if (typeof crypto === 'undefined' || crypto.subtle === undefined) {
    throw invalidConfig('runtime', 'tokens need crypto.subtle, which jsdom and pages without https lack');
  }
}
