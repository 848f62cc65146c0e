// The commands and files of the README and the guide's first pages, and how a reader types them.
import { freePorts } from '@flotilla/fleet';
import { expect } from 'vitest';
import { commands, namedFiles } from './examples.mjs';
import { start, type, untilPrinted } from './processes.mjs';
import { read } from './workspace.mjs';

const front = read('README.md');
const install = read('docs/guide/install.md');
const programsPage = read('docs/reference/small-programs.md');
const blocksOf = (page, heading) => commands(page, heading).map(({ code }) => code);
const [npmStart, , tryInClone] = blocksOf(front);
const [newProject] = blocksOf(front, 'Install');
const [emptyProject, fromTarball, fromGit, dev, tryInProject] = blocksOf(install, 'On Node');
const [onDeno] = blocksOf(install, 'On Deno');

/** The README's blocks of commands. `newProject` starts in a clone, and makes `my-app` beside it. */
export const readme = { npmStart, tryInClone, newProject };

/** The README's main example: its file, and the commands that run it, with their output. */
export const mainExample = { file: namedFiles(front)[0], ...commands(front, 'Sell each seat once')[0] };

/** The blocks of the page on installing. `emptyProject` makes the same folder as the README. */
export const installPage = { emptyProject, fromTarball, fromGit, dev, tryInProject, onDeno };

/**
 * The manual's small programs: { name, code, onNode, onDeno, output }. `onNode` and `onDeno` are commands that run it.
 */
export const firstPrograms = namedFiles(programsPage).map(({ name, code }) => {
  const block = commands(programsPage).find((one) => new RegExp(`^node (--\\S+ )*${name} `).test(one.code));
  const [onNode, onDeno] = block.code.split('# or: ').map((command) => command.trim());
  return { name, code, onNode, onDeno, output: block.output };
});

/** The example with this file name. */
export function firstProgram(name) {
  return firstPrograms.find((file) => file.name === name);
}

/** Commands that copy a finished tarball instead of packing the clone, which would build it again. */
export function withTarball(script, tarball) {
  return script.replace('npm pack "$clone"', `cp '${tarball}' .`);
}

/** Starts `npm start` or `flotilla dev` on free ports. Resolves to { output, address, consoleUrl, stop }. */
export async function startCluster(block, options) {
  const [first] = await freePorts(6);
  const command = block.replace(/#.*/, '').trim().replace('npm start', 'npm start --');
  const ports = `--base-port ${first} --http-base-port ${first + 3}`;
  const cluster = start('bash', ['-c', `${command} ${ports}`], command.startsWith('npx') ? offline(options) : options);
  const output = await untilPrinted(cluster, /Ctrl-C stops/);
  return {
    output,
    address: /ws:\/\/127\.0\.0\.1:\d+/.exec(output)[0],
    consoleUrl: /http:\S+\/console/.exec(output)?.[0],
    stop: () => cluster.end('SIGINT'),
  };
}

/** Types the commands for the second terminal, which store a key and print its value. */
export async function expectGreeting(block, options) {
  expect(await type(block, offline(options))).toMatch(/^OK .*\nhello\n$/);
}

/** If the package is missing, npx must fail instead of asking a registry for it. */
function offline({ cwd, env }) {
  return { cwd, env: { ...env, npm_config_offline: 'true' } };
}
