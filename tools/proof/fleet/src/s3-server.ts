import { existsSync } from 'node:fs';
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { AwsClient } from 'aws4fetch';
import { freePorts } from './ports.js';
import { repository } from './runtimes.js';
import { Subprocess } from './subprocess.js';
import { temporaryFolder } from './temporary-folder.js';

/** A real S3 server on loopback, with one empty bucket. Disposing of it deletes its data. */
export interface S3Server extends AsyncDisposable {
  /** The URL of the bucket. Append `/PREFIX` for a folder in it. */
  readonly url: string;
  /** For Deno's `--allow-net`. */
  readonly host: string;
  readonly credentials: { readonly accessKeyId: string; readonly secretAccessKey: string };
  /** The same keys, as the command `flotilla` reads them. */
  readonly env: Readonly<Record<string, string>>;
  /** Sends a signed request to a path in the bucket. */
  fetch(path: string, init?: RequestInit): Promise<Response>;
}

const CREDENTIALS = { accessKeyId: 'made-up-key-id', secretAccessKey: 'made-up-secret-key' };
const PORT_FLAGS = ['s3', 'master', 'volume', 'filer'].flatMap((part) => [`-${part}.port`, `-${part}.port.grpc`]);
/** SeaweedFS puts a socket for each gRPC port here, whatever TMPDIR says. */
const SOCKET_FOLDER = '/tmp';

/** The program of SeaweedFS, on the PATH or where `.ci/install-tools e2e` puts it. */
export function findSeaweedFs(): string | undefined {
  return findProgram('weed');
}

/** The same for rclone. */
export function findRclone(): string | undefined {
  return findProgram('rclone');
}

function findProgram(name: string): string | undefined {
  const folders = [join(repository, '.nx/tools/bin'), ...(process.env['PATH'] ?? '').split(delimiter)];
  return folders.map((folder) => join(folder, name)).find((path) => existsSync(path));
}

/** Starts SeaweedFS without telemetry and without the environment of this process. Resolves once it stores objects. */
export async function startS3Server(): Promise<S3Server> {
  const program = findSeaweedFs();
  if (program === undefined) throw new Error('SeaweedFS is not installed: run .ci/install-tools e2e');
  const ports = await freePorts(PORT_FLAGS.length);
  const folder = await temporaryFolder();
  const { accessKeyId, secretAccessKey } = CREDENTIALS;
  const identity = {
    name: 'test',
    credentials: [{ accessKey: accessKeyId, secretKey: secretAccessKey }],
    actions: ['Admin', 'Read', 'Write', 'List'],
  };
  await writeFile(join(folder.path, 's3.json'), JSON.stringify({ identities: [identity] }));
  const server = new Subprocess(program, argumentsOf(folder.path, ports), {
    cwd: folder.path,
    inheritEnv: false,
    env: { HOME: folder.path, TMPDIR: folder.path, AWS_EC2_METADATA_DISABLED: 'true' },
  });
  const s3: S3Server = {
    ...bucketAt(`127.0.0.1:${ports[0]}`),
    async [Symbol.asyncDispose]() {
      await server[Symbol.asyncDispose]();
      const ownSocket = new RegExp(`^seaweedfs-\\w+-grpc-(${ports.join('|')})\\.sock$`);
      for (const name of await readdir(SOCKET_FOLDER)) if (ownSocket.test(name)) await rm(join(SOCKET_FOLDER, name));
      await folder[Symbol.asyncDispose]();
    },
  };
  try {
    await server.until('SeaweedFS creates a bucket', () => succeeds(s3, '', { method: 'PUT' }));
    // It may accept one object at once, and then takes 13 s to create its volumes.
    for (const name of ['first', 'second']) {
      await server.until('SeaweedFS stores an object', () => succeeds(s3, name, { method: 'PUT', body: name }));
      await server.until('SeaweedFS deletes an object', () => succeeds(s3, name, { method: 'DELETE' }));
    }
    return s3;
  } catch (error) {
    await s3[Symbol.asyncDispose]();
    throw error;
  }
}

/** Starts `rclone serve s3` on a temporary folder, without the environment of this process. */
export async function startRclone(): Promise<S3Server> {
  const program = findRclone();
  if (program === undefined) throw new Error('rclone is not installed: run .ci/install-tools e2e');
  const host = `127.0.0.1:${(await freePorts(1))[0]}`;
  const folder = await temporaryFolder();
  await mkdir(join(folder.path, 'buckets/backups'), { recursive: true });
  const keys = `${CREDENTIALS.accessKeyId},${CREDENTIALS.secretAccessKey}`;
  const server = new Subprocess(program, ['serve', 's3', '--addr', host, '--auth-key', keys, 'buckets'], {
    cwd: folder.path,
    inheritEnv: false,
    env: { HOME: folder.path, TMPDIR: folder.path },
  });
  const s3: S3Server = {
    ...bucketAt(host),
    async [Symbol.asyncDispose]() {
      await server[Symbol.asyncDispose]();
      await folder[Symbol.asyncDispose]();
    },
  };
  try {
    await server.until('rclone lists the bucket', () => succeeds(s3, '?list-type=2', {}));
    return s3;
  } catch (error) {
    await s3[Symbol.asyncDispose]();
    throw error;
  }
}

function bucketAt(host: string): Omit<S3Server, typeof Symbol.asyncDispose> {
  const url = `http://${host}/backups`;
  const { accessKeyId, secretAccessKey } = CREDENTIALS;
  const client = new AwsClient({ ...CREDENTIALS, service: 's3', retries: 0 });
  return {
    url,
    host,
    credentials: CREDENTIALS,
    env: { FLOTILLA_BACKUP_ACCESS_KEY_ID: accessKeyId, FLOTILLA_BACKUP_SECRET_ACCESS_KEY: secretAccessKey },
    fetch: async (path, init) => await client.fetch(path === '' ? url : `${url}/${path}`, init),
  };
}

function succeeds(s3: S3Server, path: string, init: RequestInit): Promise<boolean> {
  return s3.fetch(path, init).then(
    ({ ok }) => ok,
    () => false,
  );
}

function argumentsOf(folder: string, ports: readonly number[]): string[] {
  return [
    'server',
    '-dir=.',
    '-ip=127.0.0.1',
    '-ip.bind=127.0.0.1',
    '-master.telemetry=false',
    // Without an election, it is ready 6 s earlier.
    '-master.peers=none',
    '-master.volumeSizeLimitMB=1024',
    '-volume.max=30',
    `-filer.localSocket=${folder}/filer.sock`,
    '-s3',
    '-s3.ip.bind=127.0.0.1',
    '-s3.port.iceberg=0',
    '-s3.config=s3.json',
    `-s3.localSocket=${folder}/s3.sock`,
    ...PORT_FLAGS.map((flag, at) => `${flag}=${ports[at]}`),
  ];
}
