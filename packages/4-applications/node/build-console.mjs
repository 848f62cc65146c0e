// Puts the console into the built package: one page without other files, so that it needs one request and no folder.
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { licences } from '../../../tools/build/inline.mjs';

async function bundle(entry, options) {
  const { outputFiles } = await build({
    entryPoints: [fileURLToPath(import.meta.resolve(entry))],
    bundle: true,
    minify: true,
    write: false,
    metafile: true,
    plugins: [licences],
    ...options,
  });
  return outputFiles[0].text.trim();
}

const script = await bundle('@flotilla/console/page', {
  format: 'esm',
  target: 'es2024',
  jsx: 'automatic',
  jsxImportSource: 'preact',
  conditions: ['@flotilla/source'],
});
const style = await bundle('@flotilla/console/page.css', { target: 'chrome123' });
const page = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Flotilla console</title>
<link rel="icon" href="data:,">
<style>${style}</style>
<div id="app"></div>
<script type="module">${script.replaceAll('</script', String.raw`<\/script`)}</script>
</html>
`;
writeFileSync(
  new URL('dist/http/console-page.js', import.meta.url),
  `export const CONSOLE_PAGE = ${JSON.stringify(page)};\n`,
);
