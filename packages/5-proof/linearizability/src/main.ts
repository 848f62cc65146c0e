#!/usr/bin/env node
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { decodeTextFile } from '@flotilla/bytes/internal/text-file';
import { runCli } from './cli.js';

process.exitCode = runCli(process.argv.slice(2), {
  list: (path) => (statSync(path).isDirectory() ? readdirSync(path) : undefined),
  read: (path) => decodeTextFile(readFileSync(path)),
  write: (path, text) => writeFileSync(path, text),
  print: (line) => process.stdout.write(`${line}\n`),
  complain: (line) => process.stderr.write(`${line}\n`),
  now: () => Number(process.hrtime.bigint()) / 1e6,
});
