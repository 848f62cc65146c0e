// Bundles each component for a page, in development mode, and prints what a server renders of it.
import { readFileSync } from 'node:fs';
import { build } from 'esbuild';
import { compile } from 'svelte/compiler';
import { compileScript, parse } from 'vue/compiler-sfc';

const PROGRAMS = {
  react: {
    both: `import { StrictMode } from 'react'; import Todos from './app/page.jsx'; const app = <StrictMode><Todos /></StrictMode>;`,
    client: `import { createRoot } from 'react-dom/client'; createRoot(document.querySelector('main')).render(app);`,
    server: `import { renderToString } from 'react-dom/server'; export default renderToString(app);`,
  },
  svelte: {
    both: `import Todos from './lib/Todos.svelte';`,
    client: `import { mount } from 'svelte'; mount(Todos, { target: document.querySelector('main') });`,
    server: `import { render } from 'svelte/server'; export default render(Todos).body;`,
  },
  vue: {
    both: `import { createApp, createSSRApp } from 'vue'; import Todos from './lib/Todos.vue';`,
    client: `createApp(Todos).mount('main');`,
    server: `import { renderToString } from 'vue/server-renderer'; export default await renderToString(createSSRApp(Todos));`,
  },
};

const compilers = (side) => ({
  name: 'components',
  setup({ onLoad }) {
    onLoad({ filter: /\.svelte$/ }, ({ path }) => ({
      contents: compile(readFileSync(path, 'utf8'), { generate: side }).js.code,
    }));
    onLoad({ filter: /\.vue$/ }, ({ path }) => ({
      contents: compileScript(parse(readFileSync(path, 'utf8')).descriptor, { id: 'todos', inlineTemplate: true }).content,
    }));
  },
});

for (const [name, program] of Object.entries(PROGRAMS)) {
  for (const side of ['client', 'server']) {
    await build({
      stdin: { contents: program.both + program[side], loader: 'jsx', resolveDir: '.' },
      outfile: side === 'client' ? `public/${name}.js` : `${name}.server.mjs`,
      bundle: true,
      format: 'esm',
      jsx: 'automatic',
      plugins: [compilers(side)],
      logLevel: 'error',
      ...(side === 'server' && { packages: 'external' }),
    });
  }
  const { default: html } = await import(`./${name}.server.mjs`);
  console.log(`${name}: ${html.replaceAll(/<[^>]*>/g, '')}`);
}
if ('flotilla' in globalThis) throw new Error('rendering on the server has connected');
