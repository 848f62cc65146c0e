import { invalidConfig } from '@flotilla/errors/internal';
import type * as Jose from 'jose';

declare const crypto: { readonly subtle?: unknown } | undefined;

/** The library for signatures, whose own errors would blame the key. @throws {FlotillaError} InvalidConfig */
export async function loadJose(): Promise<typeof Jose> {
  if (typeof crypto === 'undefined' || crypto.subtle === undefined) {
    throw invalidConfig('runtime', 'tokens need crypto.subtle, which jsdom and pages without https lack');
  }
  return await import('jose');
}
