import { spawnSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import type { CommandLine } from './runtimes.js';

/**
 * Its first argument is the folder that stays writable, and the others are the command. The list has the root, and the
 * places in which SQLite looks for a temporary folder, since those may be on other mounts.
 */
const SCRIPT = `
set -e
mount --rbind "$1" "$1"
shift
for folder in "$PWD" "$TMPDIR" "$SQLITE_TMPDIR" /tmp /var/tmp /usr/tmp /; do
  [ -d "$folder" ] || continue
  [ "$folder" = / ] || mount --rbind "$folder" "$folder"
  mount -o remount,bind,ro "$folder"
  if [ -w "$folder" ]; then exit 1; fi
done
cd "$PWD"
exec "$@"`;

let isPossible: boolean | undefined;

/** Whether `withReadOnlyRoot` works here. It needs Linux, and the right to make a user namespace. */
export function canMakeRootReadOnly(): boolean {
  const { command, args } = inNamespace({ command: 'true', args: [] }, import.meta.dirname);
  return (isPossible ??= spawnSync(command, args, { cwd: tmpdir(), stdio: 'ignore' }).status === 0);
}

/**
 * Runs a command as a container with a read-only root does: it can write only to `folder`, which must exist, and must
 * not be its working folder. No other process sees the mounts. Where that is impossible, the command stays as it is.
 */
export function withReadOnlyRoot(line: CommandLine, folder: string): CommandLine {
  return canMakeRootReadOnly() ? inNamespace(line, folder) : line;
}

function inNamespace({ command, args }: CommandLine, folder: string): CommandLine {
  const namespace = ['--map-root-user', '--mount', '--propagation', 'private'];
  return { command: 'unshare', args: [...namespace, 'sh', '-c', SCRIPT, 'sh', folder, command, ...args] };
}
