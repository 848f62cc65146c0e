// Replays a Containerfile or a systemd unit without a container or systemd. A file system is a folder, and the absolute
// paths of all commands are moved into it. Deno, Node, npm and the package are real; users and owners are left out.
import { cpSync, globSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { basename, delimiter, dirname, join } from 'node:path';
import { run } from './processes.mjs';
import { deno, emptyFolder, environment } from './user-computer.mjs';

const WITHOUT_OWNERS = 'useradd() { :; }; install() { for last; do :; done; mkdir -p "$last"; };';

/** The text, with its absolute paths below `root`. */
export function placed(text, root) {
  return text.replaceAll(/(?<![\w./:])\/(?:etc\/|opt\/|usr\/local|var\/)/g, (path) => root + path);
}

/**
 * Builds an image. Resolves to its `root` folder, and to the `command`, `cwd` and `env` of its containers. `context` is
 * the folder of the build. `stages` has the root folders of the stages that are taken as built.
 */
export async function buildImage(recipe, { context, stages = {} }) {
  const built = { ...stages };
  let image;
  for (const [, instruction, text] of joinedLines(recipe).matchAll(/^([A-Z]+) +(.*)$/gm)) {
    if (instruction === 'FROM') {
      const [base, name] = text.split(' AS ');
      image = name in stages ? undefined : emptyImage(base);
      built[name] ??= image.root;
    } else if (image !== undefined) await apply(image, instruction, placed(text, image.root), { context, built });
  }
  const { root, cwd, env, ENTRYPOINT = [], CMD = [] } = image;
  return { root, cwd, env, entry: ENTRYPOINT, command: [...ENTRYPOINT, ...CMD] };
}

/** Does what systemd does before it starts a service. Returns the `command` and the `env` of that service. */
export function prepareService(unit, root) {
  const value = (key) => new RegExp(`^${key}=(.*)$`, 'm').exec(placed(joinedLines(unit), root))[1];
  mkdirSync(join(root, 'var/lib', value('StateDirectory')), { recursive: true });
  mkdirSync(join(root, 'var/cache', value('CacheDirectory')), { recursive: true });
  return { command: value('ExecStart').split(/\s+/), env: variablesOf(value('Environment')), cwd: root };
}

function emptyImage(base) {
  const root = emptyFolder();
  const programs = join(root, 'usr/local/bin');
  mkdirSync(programs, { recursive: true });
  const PATH = [programs, ...(base.includes('/node:') ? [dirname(process.execPath)] : []), '/usr/bin', '/bin'];
  return { root, cwd: root, env: { PATH: PATH.join(delimiter) } };
}

async function apply(image, instruction, text, sources) {
  if (instruction === 'WORKDIR') mkdirSync((image.cwd = text), { recursive: true });
  else if (instruction === 'ENV') Object.assign(image.env, variablesOf(text));
  else if (instruction === 'ENTRYPOINT' || instruction === 'CMD') image[instruction] = JSON.parse(text);
  else if (instruction === 'COPY') copy(image, text, sources);
  else if (instruction === 'RUN') {
    const outer = environment();
    const env = { ...outer, ...image.env, PATH: [image.env.PATH, outer.PATH].join(delimiter) };
    await run('bash', ['-ec', WITHOUT_OWNERS + text], { cwd: image.cwd, env });
  } else if (instruction !== 'USER') throw new Error(`the instruction ${instruction} cannot be replayed`);
}

function copy({ root, cwd }, text, { context, built }) {
  const [, stage, paths] = /^(?:--from=(\S+) )?(.*)$/.exec(text);
  const sources = paths.split(' ');
  const target = sources.pop();
  if (stage?.includes('denoland/deno:bin')) return cpSync(deno, target);
  const found = sources.flatMap((path) => globSync(stage ? path.replace(root, built[stage]) : join(context, path)));
  if (found.length < sources.length) throw new Error(`COPY ${text}: a source is missing`);
  for (const source of found) {
    const to = target === './' ? join(cwd, basename(source)) : target;
    cpSync(source, to, { recursive: true, verbatimSymlinks: true });
    const isScript = to.startsWith(join(root, 'usr/local/bin')) && statSync(to).isFile();
    if (isScript) writeFileSync(to, placed(readFileSync(to, 'utf8'), root));
  }
}

function joinedLines(text) {
  return text.replaceAll('\\\n', ' ');
}

function variablesOf(text) {
  return Object.fromEntries(text.split(' ').map((pair) => pair.split('=')));
}
