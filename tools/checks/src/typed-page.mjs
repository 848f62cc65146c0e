// Runs the commands of a page in one shell, as a reader would, and compares their output with the output blocks of the
// page.
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { codeBlocks } from './examples.mjs';

/**
 * Writes the `file=NAME` blocks of the page into `folder` and runs its `sh` blocks there, in order and in one shell.
 * `edit` changes a text before it is used, for example to use other ports or a tarball. Returns findings: { line, what
 * }.
 */
export function typePage(text, folder, { edit, env, timeout }) {
  const blocks = codeBlocks(text);
  const parts = [];
  for (const [place, { language, attributes, code, line }] of blocks.entries()) {
    const file = /\bfile=(\S+)/.exec(attributes)?.[1];
    if (file !== undefined) writeFileSync(join(folder, file), edit(code));
    if (language !== 'sh') continue;
    const next = blocks[place + 1];
    const output = next?.attributes === 'output' ? next.code : undefined;
    parts.push({ line, output, code: edit(code) });
  }
  const mark = (line) => `=== ${line} ===`;
  const script = parts.map(({ line, code }) => `echo '${mark(line)}'\n${code}`).join('\n');
  const result = spawnSync('bash', ['-O', 'expand_aliases', '-e'], {
    cwd: folder,
    // Background processes of a page end with its shell.
    input: `trap 'kill $(jobs -p) 2>/dev/null; wait' EXIT\n${script}\n`,
    encoding: 'utf8',
    env,
    timeout,
  });
  // After a failure, the missing outputs would only hide its cause.
  if (result.status !== 0) {
    const what = `its commands exited with ${result.status ?? result.signal}:\n${result.stdout}${result.stderr}`;
    return [{ line: 1, what }];
  }
  const findings = [];
  for (const { line, output } of parts) {
    if (output === undefined) continue;
    const said = result.stdout.split(`${mark(line)}\n`)[1]?.split(/^=== \d+ ===$/m)[0];
    if (said !== output) findings.push({ line, what: `expected the output\n${output}but got\n${said}` });
  }
  return findings;
}
