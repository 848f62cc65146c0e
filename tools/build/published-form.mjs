// How a package on a registry differs from its folder here: its manifest and its README lead to the repository.
import { posix } from 'node:path';

/** What only the repository needs. npm warns about the script `prepare` when it installs a package. */
const OF_THE_REPOSITORY = ['scripts', 'devDependencies', 'workspaces', 'overrides', 'allowScripts', 'nx'];

/** The paths at which a host shows a file of a commit, and at which it serves the file itself. */
const LAYOUTS = [
  { host: /(^|\.)gitlab\./, page: '-/blob', raw: '-/raw' },
  { host: /^bitbucket\.org$/, page: 'src', raw: 'raw' },
  { host: /(^|\.)(codeberg|gitea|forgejo)\./, page: 'src/commit', raw: 'raw/commit' },
  { host: /./, page: 'blob', raw: 'raw' },
];

/** Code, which stays as it is; or what comes before the target of a link, and that target. */
const CODE_OR_LINK =
  /^ *```[^]*?^ *```|`[^`\n]*`|(\]\(|^\[[^\]\n]+\]: +|\b(?:href|src|srcset)=")(?![a-z][a-z\d+.-]*:|#|\/\/)([^\s)"]+)/gm;
const IMAGE = /\.(png|svg|gif|jpe?g|webp)$/;

/** The web address of a git remote, without credentials. Undefined if it has none, as a folder does. */
export function webAddressOf(remote) {
  // The short form of SSH: `git@host:path`.
  const url = URL.parse(remote.replace(/^(?:[^@/:]+@)?([^@/:]{2,}):(?!\/\/)\/?/, 'ssh://$1/'));
  if (url === null || url.hostname === '') return undefined;
  const site = /^https?:$/.test(url.protocol) ? url.origin : `https://${url.hostname}`;
  return site + url.pathname.replace(/(\.git)?\/*$/, '');
}

/** `source` has the `address` of the repository, the `commit`, and the package's `folder` in it. */
export function publishedManifest(manifest, source) {
  const { address, commit, folder } = source;
  return {
    ...Object.fromEntries(Object.entries(manifest).filter(([key]) => !OF_THE_REPOSITORY.includes(key))),
    homepage: addressOfFile('README.md', source),
    bugs: { url: `${address}/issues` },
    repository: { type: 'git', url: `git+${address}.git`, ...(folder !== '.' && { directory: folder }) },
    gitHead: commit,
    publishConfig: { access: 'public' },
  };
}

/** A registry shows a README alone, so its relative links must become those of the commit. */
export function publishedReadme(text, source) {
  return text.replaceAll(CODE_OR_LINK, (found, before, target) =>
    target === undefined ? found : before + addressOfFile(target, source),
  );
}

function addressOfFile(path, { address, commit, folder }) {
  const { page, raw } = LAYOUTS.find(({ host }) => host.test(new URL(address).hostname));
  return `${address}/${posix.join(IMAGE.test(path) ? raw : page, commit, folder, path)}`;
}
