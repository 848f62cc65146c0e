// Pages link to each other and to source files by their paths in the repository. This copies the README and all that
// it leads to, and gives each link the path that its target has on the site.
import { cpSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { repository, site, staged } from './folders.mjs';

const IMAGE = /\.(png|svg)$/;
/** Code blocks are matched only so that the links in them stay as they are. */
const CODE_OR_LINK = /```[^]*?```|\[([^[\]]*)\]\((?![a-z]+:|#)([^)#\s]+)(#[^)\s]*)?\)/g;

export function stagePages() {
  const found = new Set(['README.md']);
  // The loop also visits what is added while it runs.
  for (const path of found) {
    const [from, to] = [join(repository, path), join(staged, sitePath(path))];
    mkdirSync(dirname(to), { recursive: true });
    if (IMAGE.test(path)) cpSync(from, to);
    else if (path.endsWith('.md')) writeFileSync(to, withSiteLinks(path, readFileSync(from, 'utf8'), found));
    else writeFileSync(to, sourcePage(path, readFileSync(from, 'utf8')));
  }
  stageHome();
}

/** The home page shows the README's first example, which the checks run. */
function stageHome() {
  const [example] = /^```js\n[^]*?^```$/m.exec(readFileSync(join(repository, 'README.md'), 'utf8'));
  writeFileSync(
    join(staged, 'index.md'),
    readFileSync(join(site, 'home.md'), 'utf8').replace('<!-- example -->', () => example),
  );
  // VitePress does not process the picture of a hero, and copies only what is in this folder.
  cpSync(join(repository, 'docs/playground.png'), join(staged, 'public/playground.png'));
}

/** The path on the site of a file of the repository. */
export function sitePath(path) {
  if (path === 'README.md') return '/overview.md';
  if (path === 'docs/README.md') return '/contents.md';
  // Many servers hide names that begin with a dot.
  const visible = `/${path.replace(/^docs\/|^\./, '')}`;
  return path.endsWith('.md') || IMAGE.test(path) ? visible : `/source${visible.replaceAll('.', '-')}.md`;
}

function withSiteLinks(page, text, found) {
  const withPlainImages = text.replaceAll(/<img src="([^"]+)".*? alt="([^"]*)">/g, '![$2]($1)');
  return withPlainImages.replaceAll(CODE_OR_LINK, (match, label, target, anchor = '') => {
    if (target === undefined) return match;
    const path = posix.join(posix.dirname(page), target);
    if (!existsSync(join(repository, path))) throw new Error(`${page} has a dead link to ${target}`);
    const file = statSync(join(repository, path)).isDirectory() ? posix.join(path, 'README.md') : path;
    // A folder without a README has no page.
    if (!existsSync(join(repository, file))) return label;
    found.add(file);
    return `[${label}](${sitePath(file)}${anchor})`;
  });
}

function sourcePage(path, code) {
  const language = /\.(ts|mjs|json|yaml)$/.exec(path)?.[1].replace('mjs', 'js') ?? 'text';
  const fence = '`'.repeat(4);
  return `---\nsearch: false\naside: false\n---\n\n# ${posix.basename(path)}\n\n\`${path}\`\n\n${fence}${language}\n${code}\n${fence}\n`;
}
