// The fenced code blocks of a Markdown text, and what they mean: programs, files, commands and their output.

/**
 * All fenced code blocks: { language, attributes, code, line, output }. `output` is the next block, if that is a text
 * block marked `output`.
 */
function codeBlocks(text) {
  const blocks = [];
  const lines = text.split('\n');
  for (let number = 0; number < lines.length; number++) {
    const open = /^(\s*)```(\w*)[ \t]*(.*)$/.exec(lines[number]);
    if (open === null) continue;
    const start = number + 1;
    while (number + 1 < lines.length && !/^\s*```\s*$/.test(lines[number + 1])) number++;
    const block = {
      language: open[2],
      attributes: open[3].trim(),
      code: `${lines.slice(start, number + 1).join('\n')}\n`,
      line: start,
    };
    if (block.language === 'text' && block.attributes === 'output') blocks.at(-1).output = block.code;
    blocks.push(block);
    number++;
  }
  return blocks;
}

/**
 * The ts blocks of a text: { code, line, output, runs }. A block marked `continues` continues the one before it. A
 * block marked `declaration` needs a browser or a cluster, so it is type-checked but does not run. A block marked
 * `excerpt` is not a program.
 */
export function programs(text) {
  const list = [];
  for (const { language, attributes, code, line, output } of codeBlocks(text)) {
    if (language !== 'ts' || attributes === 'excerpt') continue;
    const last = list.at(-1);
    if (attributes === 'continues') {
      last.code += code;
      if (output !== undefined) last.output = (last.output ?? '') + output;
    } else {
      list.push({ code, line, output, runs: attributes !== 'declaration' });
    }
  }
  return list.map((program) => ({ ...program, output: program.output ?? outputInComments(program.code) }));
}

/** If each line with `console.log` ends in a comment, those comments are what the program prints. */
function outputInComments(code) {
  const comments = [...code.matchAll(/console\.log\(.*?(?:; \/\/ (.*))?$/gm)].map(([, comment]) => comment);
  return comments.length === 0 || comments.includes(undefined) ? undefined : `${comments.join('\n')}\n`;
}

/** The blocks whose first line is a comment with the name of such a file: { name, code, line }. */
export function namedFiles(text, extensions = ['mjs']) {
  return codeBlocks(text).flatMap(({ code, line }) => {
    const [, name, extension] = /^(?:\/\/|<!--) (\S+\.(\w+))(?: -->)?\n/.exec(code) ?? [];
    return extensions.includes(extension) ? [{ name, code, line }] : [];
  });
}

/** The blocks marked `excerpt`, whose first line is a comment with the path of their file: { path, code, line }. */
export function excerpts(text) {
  return codeBlocks(text)
    .filter(({ attributes }) => attributes === 'excerpt')
    .map(({ code, line }) => ({
      path: code.slice('// '.length, code.indexOf('\n')),
      code: code.replace(/.*\n/, ''),
      line,
    }));
}

/** The sh blocks of a text. With a heading, only those of that section. */
export function commands(text, heading) {
  const section = heading === undefined ? text : text.split(`\n## ${heading}\n`)[1]?.split('\n## ')[0];
  const blocks = codeBlocks(section ?? '').filter(({ language }) => language === 'sh');
  if (blocks.length === 0) throw new Error(`found no commands under "${heading}"`);
  return blocks;
}

/** An example as a user of the scoped packages writes it: `flotilla/testing` becomes `@flotilla/testing`. */
export function withScopedImports(code) {
  return code.replaceAll("from 'flotilla/", "from '@flotilla/");
}

/** CommonJS that uses all three entries of `flotilla`. It defines `greet`, which resolves to 'hello'. */
export const COMMON_JS_EXAMPLE = `const { LocalCluster } = require('flotilla/testing');
const { connect, FlotillaError } = require('flotilla');
const { compare } = require('flotilla/client');
async function greet() {
  if ([connect, compare, FlotillaError].some((one) => typeof one !== 'function')) throw new Error('an export is missing');
  const cluster = await LocalCluster.start({ nodes: 1 });
  await cluster.client.put('greeting', 'hello');
  const text = (await cluster.client.get('greeting')).text();
  const refusal = await cluster.client.put('', '').catch((error) => error);
  await cluster.stop();
  if (!(refusal instanceof FlotillaError)) throw new Error('the entries have different error classes');
  return text;
}
`;
