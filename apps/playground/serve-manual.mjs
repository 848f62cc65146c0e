// The playground links to the manual, which lies around it in the whole site. Without that site, this renders the
// Markdown.
import { existsSync, readFileSync } from 'node:fs';
import { Marked } from 'marked';
import { gfmHeadingId } from 'marked-gfm-heading-id';

const repository = new URL('../../', import.meta.url);
const markdown = new Marked(gfmHeadingId());
const HEAD = `<!doctype html><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>Flotilla</title><link rel="icon" href="data:,">
<style>
  :root { color-scheme: light dark; font: 1rem/1.55 system-ui; }
  body { max-width: 50rem; margin: 1.5rem auto; padding: 0 1rem; overflow-wrap: break-word; }
  pre, table { display: block; overflow-x: auto; border-collapse: collapse; }
  pre { padding: 0.8rem; border-radius: 6px; background: #8882; }
  th, td { padding: 0.3rem 0.6rem; border: 1px solid #8886; text-align: left; }
  img { max-width: 100%; }
</style>
<nav><a href="/">Playground</a> · <a href="/docs/README.md">Contents</a></nav>
`;

/** Names have no dots, so an address cannot lead out of the repository. */
const FILE = /^((?:\/[\w-]+)+)\.(html|md|svg|ts|yaml|service|conf)$/;
const OF_THE_MANUAL = /^\/(guide|reference|internals|pictures)\//;
const LINKED_FOLDERS = /^\/(docs|examples|deploy)\//;

/** A middleware for the pages of the manual, and for the files to which they link. */
export function serveManual({ url }, response, next) {
  const [, name, type] = FILE.exec(url) ?? [];
  if (name === undefined) return next();
  const isOfManual = OF_THE_MANUAL.test(name);
  const isPage = type === 'md' || (isOfManual && type === 'html');
  if (!isOfManual && !isPage && (type === 'html' || !LINKED_FOLDERS.test(name))) return next();
  const file = new URL(`.${isOfManual ? '/docs' : ''}${name}.${isPage ? 'md' : type}`, repository);
  if (!existsSync(file)) return next();
  const text = readFileSync(file, 'utf8');
  if (isPage)
    return void response.setHeader('content-type', 'text/html').end(HEAD + markdown.parse(text, { async: false }));
  response.setHeader('content-type', type === 'svg' ? 'image/svg+xml' : 'text/plain; charset=utf-8').end(text);
}
