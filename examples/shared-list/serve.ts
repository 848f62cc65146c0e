// Serves the page, and bundles main.ts again at each reload. Usage: node serve.ts [PORT]
import { context } from 'esbuild';

const bundler = await context({
  absWorkingDir: import.meta.dirname,
  entryPoints: ['main.ts'],
  bundle: true,
  format: 'esm',
  outdir: '.',
  write: false,
  // Use the built package, as an application does. tsconfig.json points to the sources.
  tsconfigRaw: {},
  logLevel: 'error',
});
const { port } = await bundler.serve({ servedir: '.', host: '127.0.0.1', port: Number(process.argv[2] ?? 7400) });
console.log(`Open http://localhost:${port}/ in several tabs. Ctrl-C stops the server.`);
