export type { BrowserTab } from './browsers/browser.js';
export { ENGINES } from './browsers/engines.js';
export { CHROMIUM_FLAGS, findChromium } from './chromium.js';
export { Fleet, Servers } from './fleet.js';
export { answersOk, get, getIfUp, type HttpAnswer } from './http.js';
export { PlainChromium, type Tab } from './plain-chromium.js';
export { freePort, freePorts, occupy } from './ports.js';
export { canMakeRootReadOnly, withReadOnlyRoot } from './read-only-root.js';
export {
  commandLine,
  type CommandLine,
  program,
  repository,
  type RuntimeName,
  runtimeOfServer,
  runtimesInUse,
  serverPermissions,
} from './runtimes.js';
export { findRclone, findSeaweedFs, type S3Server, startRclone, startS3Server } from './s3-server.js';
export { Server, type ServerOptions, type Settings } from './server.js';
export { smallDisk } from './small-disk.js';
export { leaderOf, type ServerStatus, statusAt, statusesAt, whyBehind, whyUnsettled } from './status.js';
export { killOnExit, type ProcessResult, sendSignal, Subprocess, type SubprocessOptions } from './subprocess.js';
export { Direction, OPEN, type Traffic, type TrafficTally, trafficTally } from './tcp-proxy/direction.js';
export { TcpProxy } from './tcp-proxy/tcp-proxy.js';
export { type TemporaryFolder, temporaryFolder } from './temporary-folder.js';
export { sleep, until, type UntilOptions, within } from './wait.js';
