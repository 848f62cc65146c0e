// Publishes all packages. CONTRIBUTING.md describes it.
import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { packPublished } from '../checks/src/pack-once.mjs';
import { root } from '../checks/src/workspace.mjs';
import { currentTree, reportOf } from '../ci/results.mjs';
import { build } from '../run/nx.mjs';
import { publishedManifest, publishedReadme, webAddressOf } from './published-form.mjs';

const USAGE = 'npm run release -- [--registry URL] [--tag TAG] [--otp CODE] [--dry-run] [--allow-dirty] [--no-build]';
const LOOKUPS_AT_ONCE = 4;

const staging = mkdtempSync(join(tmpdir(), 'flotilla-release-'));
try {
  await publish(readOptions());
} catch (error) {
  console.error(`release: ${error.message}`);
  process.exitCode = 1;
} finally {
  rmSync(staging, { recursive: true, force: true });
}

async function publish(options) {
  const source = readSource(options);
  requireFullTests(options);
  runShown(process.execPath, [join(root, 'tools/checks/src/versions.mjs')], 'the versions differ');
  if (!options['no-build']) build();
  // A registry for the scope in the user's settings would otherwise win over `--registry`.
  const registry = options.registry
    ? [`--registry=${options.registry}`, `--@flotilla:registry=${options.registry}`]
    : [];
  const { flotilla, scoped } = packPublished(staging);
  const missing = await unpublished([...scoped, flotilla], source.commit, registry);
  if (missing.length === 0) return console.log('All packages of this commit are published already.');
  const workspaces = missing.map((one) => stage(one, source));
  writeFileSync(join(staging, 'package.json'), JSON.stringify({ private: true, workspaces }));
  const given = ['tag', 'otp', 'dry-run'].filter((name) => name in options).map((name) => `--${name}=${options[name]}`);
  const args = ['publish', '--workspaces', '--access=public', '--loglevel=warn', ...registry, ...given];
  runShown('npm', args, 'npm has stopped. The same command goes on with the packages that are still missing');
}

function readOptions() {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }];
  const options = { registry: text, tag: text, otp: text, 'dry-run': flag, 'allow-dirty': flag, 'no-build': flag };
  try {
    const { values } = parseArgs({ options });
    if ('registry' in values && !/^https?:\/\/./.test(values.registry)) throw new Error('--registry must be a URL.');
    return values;
  } catch (error) {
    throw new Error(`${error.message}\nUsage: ${USAGE}`, { cause: error });
  }
}

function readSource(options) {
  const git = (...args) => spawnSync('git', args, { cwd: root, encoding: 'utf8' }).stdout?.trim() ?? '';
  const address = webAddressOf(git('config', '--get', 'remote.origin.url'));
  if (address === undefined)
    throw new Error(
      'the packages link to the remote "origin", which must be on the web: git remote set-url origin URL',
    );
  if (!options['allow-dirty'] && git('status', '--porcelain') !== '')
    throw new Error('the packages link to the last commit, so commit your changes first, or add --allow-dirty');
  return { address, commit: git('rev-parse', 'HEAD') };
}

function requireFullTests(options) {
  const { text, isGreen } = reportOf(currentTree());
  console.log(text);
  if (isGreen) return;
  const reason = 'every step of the full tests must be green. `npm run test:full` runs the other steps';
  if (!options['dry-run']) throw new Error(reason);
  console.log(`Without --dry-run, the release would stop here: ${reason}`);
}

/** The packages that the registry lacks. Throws if it has one of their versions from another commit. */
async function unpublished(packages, commit, registry) {
  const missing = [];
  for (let at = 0; at < packages.length; at += LOOKUPS_AT_ONCE) {
    const some = packages.slice(at, at + LOOKUPS_AT_ONCE);
    for (const [place, known] of (await Promise.all(some.map((one) => lookUp(one, registry)))).entries()) {
      if (known === undefined) missing.push(some[place]);
      else if (known.gitHead !== commit)
        throw new Error(`the registry has ${known.name}@${known.version} from another commit; choose a new version`);
    }
  }
  return missing;
}

async function lookUp({ name, manifest }, registry) {
  const args = ['view', `${name}@${manifest.version}`, '--json', '--prefer-online', '--fetch-retries=0', ...registry];
  const [failure, output] = await new Promise((resolve) => {
    execFile('npm', args, { cwd: staging }, (...result) => resolve(result));
  });
  const answer = output.trim() === '' ? undefined : JSON.parse(output);
  if (failure === null) return [answer].flat()[0];
  if (answer?.error?.code === 'E404') return undefined;
  throw new Error(`the registry did not answer for ${name}: ${answer?.error?.summary ?? failure.message}`);
}

/** Unpacks a package, and gives it its published form. Returns its folder within `staging`. */
function stage({ name, folder, manifest, tarball }, repository) {
  const [staged, source] = [name.replace('@flotilla/', 'flotilla-'), { ...repository, folder }];
  const path = (file) => join(staging, staged, file);
  mkdirSync(path('.'));
  execFileSync('tar', ['-xzf', tarball, '-C', path('.'), '--strip-components=1']);
  writeFileSync(path('package.json'), `${JSON.stringify(publishedManifest(manifest, source), undefined, 2)}\n`);
  writeFileSync(path('README.md'), publishedReadme(readFileSync(path('README.md'), 'utf8'), source));
  return staged;
}

/** The program gets the terminal, since npm may ask for a one-time password. */
function runShown(program, args, failure) {
  if (spawnSync(program, args, { cwd: staging, stdio: 'inherit' }).status !== 0) throw new Error(failure);
}
