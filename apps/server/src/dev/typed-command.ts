/** How this process was started. */
export interface Invocation {
  /** The real path of the command's file. */
  readonly program: string;
  readonly cwd: string;
  readonly isDeno: boolean;
}

/**
 * The command as the user has to type it. It never makes npx or Deno ask a registry: the package is not published, so
 * its name there could be a stranger's.
 */
export function typedCommand({ program, cwd, isDeno }: Invocation): string {
  const project = /^(.*?[\\/])node_modules[\\/]/.exec(program)?.[1];
  const isClone = project === undefined;
  if (isClone) return 'npx flotilla';
  if (isDeno) return `deno run -A ${quoted(program)}`;
  const isInProject = `${cwd}${project.slice(-1)}`.startsWith(project);
  return isInProject ? 'npx flotilla' : `node ${quoted(program)}`;
}

/** A path as one word of a shell. */
export function quoted(path: string): string {
  return /^[\w./:\\-]+$/.test(path) ? path : `'${path}'`;
}
