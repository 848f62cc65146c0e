import { readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join, relative, sep } from 'node:path';
import { type Directive, DirectiveError } from './datadriven/directive.js';
import { parseDataDrivenFile } from './datadriven/parse-file.js';
import { CONF_CHANGE_COMMANDS } from './confchange-environment.js';
import { INTERACTION_COMMANDS } from './interaction/commands.js';
import { QUORUM_COMMANDS } from './quorum-environment.js';

/** The three kinds of etcd/raft's data-driven files. Each has its own environment. */
export type FileKind = 'quorum' | 'confchange' | 'interaction';

export interface DataFile {
  /** Path relative to the given folder. */
  readonly name: string;
  readonly kind: FileKind;
  readonly directives: readonly Directive[];
}

/** A data-driven file that cannot be run. */
export interface UnreadableFile {
  readonly name: string;
  readonly reason: string;
}

export interface Discovery {
  readonly files: readonly DataFile[];
  readonly unreadable: readonly UnreadableFile[];
}

const COMMANDS: readonly (readonly [FileKind, ReadonlySet<string>])[] = [
  ['quorum', QUORUM_COMMANDS],
  ['confchange', CONF_CHANGE_COMMANDS],
  ['interaction', INTERACTION_COMMANDS],
];
const SEPARATOR_LINE = /^----\r?$/m;
const NOT_DATA = /^\.|~$|^#.*#$|^node_modules$/;

/**
 * Finds the data files of etcd/raft in its folders quorum, confchange and interaction, or in a checkout, where the
 * interaction files are in `testdata`. The commands of a file determine its kind. `path` may also be a single file.
 * Throws the error of the file system if it does not exist.
 */
export function discover(path: string): Discovery {
  const files: DataFile[] = [];
  const unreadable: UnreadableFile[] = [];
  for (const file of textFiles(path)) {
    const name = file === path ? basename(file) : relative(path, file).split(sep).join('/');
    const text = readFileSync(file, 'utf8');
    if (!SEPARATOR_LINE.test(text)) continue;
    try {
      const directives = parseDataDrivenFile(text);
      const kind = kindOf(directives);
      if (kind === undefined) unreadable.push({ name, reason: 'all its commands are unknown' });
      else files.push({ name, kind, directives });
    } catch (error) {
      if (!(error instanceof DirectiveError)) throw error;
      unreadable.push({ name, reason: error.message });
    }
  }
  return { files, unreadable };
}

function textFiles(path: string): readonly string[] {
  if (statSync(path).isFile()) return [path];
  const found: string[] = [];
  for (const entry of readdirSync(path).toSorted()) {
    if (NOT_DATA.test(entry)) continue;
    const child = join(path, entry);
    const stats = statSync(child, { throwIfNoEntry: false });
    if (stats?.isDirectory() === true) found.push(...textFiles(child));
    else if (stats?.isFile() === true && entry.endsWith('.txt')) found.push(child);
  }
  return found;
}

function kindOf(directives: readonly Directive[]): FileKind | undefined {
  for (const { command } of directives) {
    const match = COMMANDS.find(([, commands]) => commands.has(command));
    if (match !== undefined) return match[0];
  }
  return undefined;
}
