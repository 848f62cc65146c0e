// Checks the engine: `node conformance.ts`, or `deno test --no-lock --no-check --allow-all conformance.ts`.
import { describe, test } from 'node:test';
import { machineConformance } from 'flotilla/conformance';
import { LevelCounters } from './level-counters.ts';

const encode = (name: string): Uint8Array => new TextEncoder().encode(name);
const names = ['home', 'home', 'größe', 'two\nlines', 'home', 'cart', 'cart', '🛒', 'größe', ''];

machineConformance(
  { describe: (name, body) => void describe(name, body), test: (name, body) => void test(name, body) },
  {
    create: () => new LevelCounters(),
    commands: names.map(encode),
    questions: [...new Set(names), 'never counted'].map(encode),
    keyOf: (name) => name,
  },
);
