// What the checks ask of git. A copy of the sources may have no history.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { exists, root } from './workspace.mjs';

/** Whether the sources are a clone with at least one commit. */
export const hasHistory = exists(join(root, '.git')) && isCommit('HEAD');

/** The time of the last commit; undefined without a history. */
export const commitTime = hasHistory ? git('log', '-1', '--format=%cI').trim() : undefined;

/** The short id of the last commit, with a remark if files have changed since. */
export function currentCommit() {
  if (!hasHistory) return 'no commit';
  return git('rev-parse', '--short=8', 'HEAD').trim() + (git('status', '--porcelain') === '' ? '' : ' with changes');
}

export function commitCount() {
  return hasHistory ? Number(git('rev-list', '--count', 'HEAD')) : 0;
}

export function isCommit(name) {
  return spawnSync('git', ['cat-file', '-e', `${name}^{commit}`], { cwd: root }).status === 0;
}

/** The paths of all files that are not ignored. */
export function sourceFiles() {
  const untracked = ['ls-files', '-z', '--others', '--exclude-standard'];
  if (hasHistory) return paths(git(...untracked, '--cached')).filter((path) => exists(join(root, path)));
  const empty = mkdtempSync(join(tmpdir(), 'flotilla-git-'));
  try {
    git('init', '--quiet', '--bare', empty);
    return paths(git(`--git-dir=${empty}`, '--work-tree=.', ...untracked));
  } finally {
    rmSync(empty, { recursive: true });
  }
}

/** The paths that have changed since this branch left `base`, whether or not the change is committed. */
export function changedSince(base) {
  const changed = git('diff', '-z', '--name-only', '--no-renames', '--merge-base', base, '--');
  return paths(changed + git('ls-files', '-z', '--others', '--exclude-standard'));
}

function git(...args) {
  return execFileSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 1 << 26 });
}

function paths(output) {
  return output.split('\0').filter((path) => path !== '');
}
