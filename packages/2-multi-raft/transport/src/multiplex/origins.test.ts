import { describe, expect, test } from 'vitest';
import { canonicalOrigin, LOCAL_ORIGINS, originMatcher } from './origins.js';

const invalid = expect.objectContaining({ code: 'InvalidConfig' });

describe('origins of pages (RFC 6454)', () => {
  test('are normalised to the form that browsers send', () => {
    expect(canonicalOrigin('https://App.Example/')).toBe('https://app.example');
    expect(canonicalOrigin('http://localhost:8080')).toBe('http://localhost:8080');
  });

  test.each([
    'capacitor://localhost',
    'ionic://localhost:8080',
    'tauri://localhost',
    'app://obsidian.md',
    'chrome-extension://abcdefghijklmnopabcdefghijklmnop',
    'moz-extension://6d1f9e4a-55d1-4a5c-8f0e-1f3c2b7a9d10',
    'file://',
    'null',
  ])('the web view origin %s is accepted unchanged', (origin) => {
    expect(canonicalOrigin(origin)).toBe(origin);
    expect(canonicalOrigin(canonicalOrigin(origin))).toBe(origin);
  });

  for (const origin of [
    '*',
    'capacitor://',
    'capacitor://localhost/page',
    'capacitor://*',
    'capacitor://me@localhost',
    'capacitor:localhost',
    'file:///page',
    'NULL',
    'https://a/b',
    'https://a?b',
    'app.example',
    'https://*.example',
    'https://a:443',
    'https://a:1:*',
    'https://*:*',
    'https://a/:*',
    '',
  ]) {
    test(`${JSON.stringify(origin)} is refused`, () => expect(() => canonicalOrigin(origin)).toThrow(invalid));
  }
});

test('the origins of this computer match any port, and no other site', () => {
  const allows = originMatcher([...LOCAL_ORIGINS, 'https://App.Example']);
  const allowed = [
    'http://localhost',
    'https://localhost:5173',
    'http://[::1]',
    'http://[::1]:80',
    'https://app.example',
  ];
  const refused = [
    'null',
    '',
    'http://localhost.example',
    'http://localhost:*',
    'http://localhost:1:2',
    'https://app.example:1',
  ];
  expect([...allowed, ...refused].filter(allows)).toEqual(allowed);
});
