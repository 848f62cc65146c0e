import { basename, join } from 'node:path';
import { invalidArgument } from '@flotilla/errors/internal';
import { certificateFacts, certificateHosts, readCertificates } from '@flotilla/node/internal';
import type { Authority, LeafRequest } from '@flotilla/node/internal/issue';
import { systemRuntime } from '@flotilla/runtime/system';
import { Command, Option } from 'commander';
import {
  AUTHORITY_FILES,
  type CertificateFile,
  LEAF_FILES,
  readText,
  writeFiles,
} from '../certificates/certificate-files.js';
import { certificateJson, certificateText } from '../certificates/certificate-report.js';
import { commandGroup } from '../cli/command-options.js';
import { wholeNumber } from '../cli/flag-values.js';
import { ignoreInProject } from '../files/ignore-files.js';
import { json, line } from '../output/print.js';
import { certRevokeCommand, certRevokedCommand } from './cert-revoke.js';

/** `flotilla cert`: an authority of the cluster's own, and the certificates that it signs. */
export function certCommand(): Command {
  return commandGroup('cert', 'certificates for mutual TLS: an authority, nodes, clients', [
    certAuthorityCommand(),
    certNodeCommand(),
    certClientCommand(),
    certRenewCommand(),
    certShowCommand(),
    certRevokeCommand(),
    certRevokedCommand(),
  ]);
}

const DAY_MS = 86_400_000;
const CLIENT_ROLES = ['admin', 'client', 'read-only'] as const;
const DAYS_MAX = 36_500;
const AUTHORITY_DAYS = 3_650;

type CertificateFiles = readonly [certificate: CertificateFile, ...others: CertificateFile[]];

interface IssueOptions {
  readonly out: string;
  readonly name?: string;
  readonly days?: number;
  readonly overwrite?: boolean;
  readonly json?: boolean;
}

interface LeafOptions extends IssueOptions {
  readonly ca: string;
}

interface NodeOptions extends LeafOptions {
  readonly nodeId?: number;
  readonly host?: readonly string[];
  readonly browser?: boolean;
}

/** `flotilla cert ca`: the authority of a cluster. */
function certAuthorityCommand(): Command {
  return addIssueOptions(new Command('ca'), Object.values(AUTHORITY_FILES))
    .description('create the certificate authority of a cluster; servers do not need its key')
    .option('--name <text>', 'name of the authority', 'Flotilla cluster CA')
    .option('--days <number>', 'validity in days', wholeNumber(1, DAYS_MAX), AUTHORITY_DAYS)
    .action(async (options: IssueOptions) => {
      // Loaded on demand: the X.509 library is large, and `flotilla --help` loads every command.
      const { createAuthority } = await import('@flotilla/node/internal/issue');
      const now = systemRuntime.wallClock();
      const { cert, key } = await createAuthority(options.name ?? '', options.days ?? AUTHORITY_DAYS, now);
      await save(options, [
        { path: join(options.out, AUTHORITY_FILES.cert), text: cert, access: 'public' },
        { path: join(options.out, AUTHORITY_FILES.key), text: key, access: 'secret' },
      ]);
    });
}

/** `flotilla cert node`: the certificate of a node. */
function certNodeCommand(): Command {
  return addLeafOptions(new Command('node'))
    .description('create a certificate for a node')
    .option('--node-id <id>', 'bind it to the node with this id (default: it can join as any new node)', wholeNumber(1))
    .option('--host <name|ip...>', 'names and IP addresses by which wss: addresses reach the node')
    .option('--name <text>', 'display name (default: the id, or the first host)')
    .option('--browser', 'limit the validity to 13 days, so that browsers accept it by its hash')
    .action(async ({ nodeId, host = [], browser = false, ...options }: NodeOptions) => {
      const hosts = certificateHosts(host);
      const name = options.name ?? (nodeId === undefined ? nameAfter(hosts[0]?.value) : `node ${nodeId}`);
      const audience = browser ? 'browsers' : 'nodes';
      await issueLeaf(options, { role: 'node', name, nodeId, hosts, audience, days: options.days });
    });
}

/** A name has at most 64 characters, and cannot begin as the hosts `::1` and `*.example` do. */
function nameAfter(host = 'node'): string {
  return (/^[a-z\d]/.test(host) ? host : `node ${host.replace('*', 'any')}`).slice(0, 64);
}

/** `flotilla cert client`: the certificate of an application or a person. */
function certClientCommand(): Command {
  return addLeafOptions(new Command('client'))
    .description('create a certificate for an application or a person; it cannot act as a node')
    .option('--name <text>', 'who it is for', 'client')
    .addOption(new Option('--role <role>', 'what it may do; required').choices(CLIENT_ROLES))
    .action(async ({ role, ...options }: LeafOptions & { readonly role?: (typeof CLIENT_ROLES)[number] }) => {
      if (role === undefined) {
        const roles =
          '--role client for an application, --role read-only for a reader, or --role admin for an operator';
        throw invalidArgument('role', `a certificate needs a role. Give ${roles}`);
      }
      await issueLeaf(options, { role: 'client', clientRole: role, name: options.name ?? '', days: options.days });
    });
}

function addIssueOptions(command: Command, files: readonly string[]): Command {
  return command
    .requiredOption('--out <folder>', `folder to write ${files.join(', ')} to`)
    .option('--overwrite', 'replace existing files')
    .option('--json', 'print JSON');
}

function addLeafOptions(command: Command): Command {
  return addIssueOptions(command, Object.values(LEAF_FILES))
    .requiredOption('--ca <folder>', 'folder of the authority, as "flotilla cert ca" made it')
    .option(
      '--days <number>',
      'validity in days (default: 365, or until the authority expires)',
      wholeNumber(1, DAYS_MAX),
    );
}

async function issueLeaf(options: LeafOptions, request: LeafRequest): Promise<void> {
  const { createLeaf } = await import('@flotilla/node/internal/issue');
  const now = systemRuntime.wallClock();
  const authority = await readAuthority(options.ca);
  const { cert, key } = await createLeaf(authority, request, now);
  await save(options, [
    { path: join(options.out, LEAF_FILES.cert), text: cert, access: 'public' },
    { path: join(options.out, LEAF_FILES.key), text: key, access: 'secret' },
    { path: join(options.out, LEAF_FILES.ca), text: authority.cert, access: 'public' },
  ]);
}

/** Writes the files, adds the key to the ignore files of git and image builds, and reports them. */
async function save(options: IssueOptions, files: CertificateFiles): Promise<void> {
  await writeFiles(files, options.overwrite === true ? 'overwrite' : 'keep');
  const key = files.find(({ access }) => access === 'secret');
  const ignoredIn = key === undefined ? [] : await ignoreInProject(options.out, basename(key.path), process.cwd());
  report(options, files, ignoredIn);
}

/** Describes the certificate, which is the first of the files. */
function report(
  options: { readonly json?: boolean },
  files: CertificateFiles,
  ignoredIn: readonly string[] = [],
): void {
  const [{ path, text }] = files;
  const facts = certificateFacts(readCertificates(text, path)[0]);
  const now = systemRuntime.wallClock();
  if (options.json === true) return json({ files: files.map((file) => file.path), ...certificateJson(facts, now) });
  process.stdout.write(certificateText(facts, now));
  for (const file of files) line(`wrote       ${file.path}${file.access === 'secret' ? ' (secret)' : ''}`);
  for (const file of ignoredIn) line(`ignored in  ${file}`);
}

interface RenewOptions {
  readonly ca: string;
  readonly out?: string;
  readonly days?: number;
  readonly host?: readonly string[];
  readonly nodeId?: number;
  readonly json?: boolean;
}

/** `flotilla cert renew`: extends the validity, keeping key and names. */
function certRenewCommand(): Command {
  return new Command('renew')
    .description('renew a certificate, keeping its key, names, role and SPKI pin')
    .argument('<file>', 'the certificate (cert.pem); replaced in one step, unless --out is given')
    .requiredOption('--ca <folder>', 'folder of the signing authority')
    .option('--days <number>', 'validity in days (default: the same as before)', wholeNumber(1, DAYS_MAX))
    .option('--host <name|ip...>', 'replace the hosts')
    .option('--node-id <id>', 'bind a certificate that was not bound to a node', wholeNumber(1))
    .option('--out <file>', 'write it here instead; the file must not exist')
    .option('--json', 'print JSON')
    .action(async (file: string, options: RenewOptions) => {
      const { renewCertificate } = await import('@flotilla/node/internal/issue');
      const now = systemRuntime.wallClock();
      const [former] = readCertificates(await readText(file, 'Name the certificate that is to be renewed'), file);
      const authority = await readAuthority(options.ca);
      const { host, nodeId, days = daysOf(certificateFacts(former)) } = options;
      const changes = { days, nodeId, hosts: host && certificateHosts(host) };
      const renewed = await renewCertificate(authority, former.toString(), changes, now);
      const files = [{ path: options.out ?? file, text: renewed, access: 'public' }] as const;
      await writeFiles(files, options.out === undefined ? 'overwrite' : 'keep');
      report(options, files);
    });
}

/** Ignores the hour by which certificates are backdated. */
function daysOf({ notBefore, notAfter }: { readonly notBefore: Date; readonly notAfter: Date }): number {
  return Math.max(1, Math.floor((notAfter.getTime() - notBefore.getTime()) / DAY_MS));
}

function certShowCommand(): Command {
  return new Command('show')
    .description('show what a certificate says: names, role, node, validity, SPKI pin, and its hash for browsers')
    .argument('<file>', 'certificates in PEM')
    .option('--json', 'print JSON: the first certificate, and the others as "chain"')
    .action(async (file: string, options: { readonly json?: boolean }) => {
      const now = systemRuntime.wallClock();
      const [first, ...others] = readCertificates(await readText(file, 'Name a file with a certificate'), file).map(
        certificateFacts,
      );
      if (first === undefined) return;
      if (options.json === true) {
        json({ ...certificateJson(first, now), chain: others.map((facts) => certificateJson(facts, now)) });
      } else {
        process.stdout.write([first, ...others].map((facts) => certificateText(facts, now)).join('\n'));
      }
    });
}

/** Reads the authority of a folder that `flotilla cert ca` made. @throws {FlotillaError} InvalidArgument */
async function readAuthority(folder: string): Promise<Authority> {
  const { openAuthority } = await import('@flotilla/node/internal/issue');
  const hint = `Make an authority first: flotilla cert ca --out ${folder}`;
  const cert = await readText(join(folder, AUTHORITY_FILES.cert), hint);
  return await openAuthority(cert, await readText(join(folder, AUTHORITY_FILES.key), hint));
}
