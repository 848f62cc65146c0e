import { hostname } from 'node:os';
import { denoHere } from './deno/deno.js';

/** How this process names itself as the holder of a lock. `flotilla locks --json` parses it. */
export function processName(): string {
  const mayAsk = (denoHere()?.permission({ name: 'sys', kind: 'hostname' }) ?? 'granted') === 'granted';
  return mayAsk ? `pid ${process.pid} on ${hostname()}` : `pid ${process.pid}`;
}
