import { BACKUP_VARIABLES } from '@flotilla/node/internal';
import { GIVEN_HEAP_VARIABLE, SERVER_DEFAULTS } from '@flotilla/node/internal/server';
import { NODE_SETTINGS } from './node-settings.js';
import type { Setting } from './setting.js';

/** The default listen address of the command. An embedded node has none. */
const LISTEN = ['ws://127.0.0.1:7101'];

/**
 * Every setting of `flotilla serve`: those of the node, and those of its process. Flags, variables and the file have
 * the same names.
 */
export const SERVE_SETTINGS: readonly Setting[] = [
  ...NODE_SETTINGS.map((setting) => (setting.name === 'listen' ? { ...setting, default: LISTEN } : setting)),
  {
    name: 'http',
    kind: 'string',
    default: 'http://127.0.0.1:7201',
    description: 'address for health, metrics and status',
  },
  {
    name: 'httpApi',
    kind: 'string',
    default: 'off',
    description:
      'the HTTP API below /v1/, also on listeners for pages: off, token (every request needs one) or local (none from this computer)',
  },
  {
    name: 'allowedHosts',
    kind: 'list',
    default: [],
    description: 'host names that HTTP requests may use besides addresses and localhost; *: any',
    withoutIt: 'accept any host name beyond loopback',
  },
  {
    name: 'dataFolder',
    kind: 'path',
    default: './flotilla-data',
    description: 'data folder; each node needs its own',
  },
  {
    name: 'dataMount',
    kind: 'path',
    description: 'mount point of the disk that holds the data folder: the server waits until it is mounted',
  },
  {
    name: 'rejoinAfterRemoval',
    kind: 'boolean',
    default: false,
    description:
      'a server that is removed waits to be stopped; at its next start it sets its data aside and joins as a new member',
  },
  {
    name: 'startWaitMs',
    kind: 'number',
    default: SERVER_DEFAULTS.startWaitMs,
    description: 'how long a start waits for a data folder or a port that another process holds',
  },
  {
    name: 'stopGraceMs',
    kind: 'number',
    default: SERVER_DEFAULTS.stopGraceMs,
    description: 'how long a stop waits for running requests',
  },
  {
    name: 'blockingWrites',
    kind: 'boolean',
    default: false,
    description: 'write to a fast disk without the thread pool; a disk that hangs then also stops health checks',
  },
  {
    name: 'quotaBytes',
    kind: 'number',
    description:
      'memory that the data of this node may take; above it writes that add data are refused (default: by the memory of the process; 0: no quota)',
  },
  {
    name: 'visitorQuotaBytes',
    kind: 'number',
    description:
      'once the keys of this node take this much memory, holders of tokens can add no more; other clients can (default and 0: no such limit)',
  },
  {
    name: 'historyBytes',
    kind: 'number',
    description:
      'memory for the recent writes that each group keeps, for reads of old revisions and watches that reconnect (default: 16 MiB)',
  },
  {
    name: 'historyVersions',
    kind: 'number',
    description: 'how many recent writes each group keeps at most (default: 100000)',
  },
  {
    name: 'clientConnectionsMax',
    kind: 'number',
    description:
      'clients that may be connected to this server; other servers do not count (default: 10000, or fewer if ulimit -n is low)',
  },
  {
    name: 'backupTo',
    kind: 'string',
    description: `turns on automatic backups: the URL of an S3-compatible bucket, or a folder that all servers mount. Keys come only from ${BACKUP_VARIABLES.accessKeyId}, ${BACKUP_VARIABLES.secretAccessKey} and ${BACKUP_VARIABLES.encryptionKey}`,
  },
  {
    name: 'backupEveryMs',
    kind: 'number',
    description: 'the time between two points of the backups (default: 15 minutes)',
  },
  { name: 'backupKeepDays', kind: 'number', description: 'for how many days a point can be restored (default: 7)' },
  {
    name: 'backupServerSideEncryption',
    kind: 'string',
    description: 'asks the bucket to encrypt each object: AES256, aws:kms or aws:kms:dsse',
  },
  { name: 'backupKmsKeyId', kind: 'string', description: 'the key for aws:kms (default: the bucket chooses it)' },
  {
    name: 'backupUnencrypted',
    kind: 'boolean',
    description: 'store the backups as clear text; without this, they need a key',
  },
  { name: 'tlsCa', kind: 'path', description: 'file of the CA that signs all nodes (PEM)' },
  { name: 'tlsCert', kind: 'path', description: 'file of this node’s certificate (PEM)' },
  { name: 'tlsKey', kind: 'path', description: 'file of this node’s private key (PEM)' },
  {
    name: 'tlsReloadMs',
    kind: 'number',
    default: SERVER_DEFAULTS.tlsReloadMs,
    description:
      'how often to check these files for renewed certificates (with spiffeMembers, the default is 1000); 0: only on SIGHUP',
  },
  {
    name: 'spiffeMembers',
    kind: 'list',
    description:
      'SPIFFE ids of the servers, each exact or ending in /* for all below a path; certificates that no spiffe setting names are then refused',
  },
  { name: 'spiffeAdmins', kind: 'list', description: 'SPIFFE ids of clients that read, write and administer' },
  { name: 'spiffeClients', kind: 'list', description: 'SPIFFE ids of clients that read and write' },
  { name: 'spiffeReaders', kind: 'list', description: 'SPIFFE ids of clients that only read' },
  {
    name: 'allowPlain',
    kind: 'boolean',
    default: false,
    description: 'allow unencrypted ws: connections to and from other computers',
  },
  {
    name: 'listenPages',
    kind: 'list',
    default: [],
    description: 'extra addresses for web pages and other clients with a token; a proxy may forward to ws: on loopback',
  },
  {
    name: 'allowedOrigins',
    kind: 'list',
    default: [],
    description:
      'origins of the pages that may connect, such as https://app.example, or http://localhost:* for any port; none: no page at all',
  },
  { name: 'logLevel', kind: 'string', default: 'info', description: 'debug, info, warn or error' },
  { name: 'logFormat', kind: 'string', default: 'text', description: 'text or json' },
];

/** FLOTILLA_* variables that other parts of the program read. */
export const OTHER_VARIABLES: readonly string[] = [
  'FLOTILLA_ENDPOINTS',
  'FLOTILLA_TOKEN',
  'FLOTILLA_SPIFFE_SERVERS',
  'FLOTILLA_CONFIG',
  'FLOTILLA_LOCK',
  'FLOTILLA_LOCK_TOKEN',
  'FLOTILLA_LOCK_MARKS',
  GIVEN_HEAP_VARIABLE,
  ...Object.values(BACKUP_VARIABLES),
];
