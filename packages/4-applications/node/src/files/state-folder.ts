import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';

/** The folder in which Flotilla keeps what it remembers for this user, outside of any data folder. */
export function stateFolder(): string {
  // The XDG specification says to ignore a path that is not absolute, such as one that starts with ~.
  const state = process.env['XDG_STATE_HOME'] ?? '';
  return join(isAbsolute(state) ? state : join(homedir(), '.local', 'state'), 'flotilla');
}
