import { certificateFacts, certificateHosts, readCertificates } from '@flotilla/node/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { Command } from 'commander';
import { readText, writeFiles } from '../certificates/certificate-files.js';
import { certificateJson, certificateText } from '../certificates/certificate-report.js';
import { wholeNumber } from '../cli/whole-number.js';
import { json, line } from '../output/print.js';

const DAY_MS = 86_400_000;

interface RenewOptions {
  readonly ca: string;
  readonly out?: string;
  readonly days?: number;
  readonly host?: readonly string[];
  readonly nodeId?: number;
  readonly json?: boolean;
}

/** `flotilla cert renew`: extends the validity, keeping key and names. */
export function certRenewCommand(): Command {
  return new Command('renew')
    .description('renew a certificate, keeping its key, names and SPKI pin')
    .argument('<file>', 'the certificate (cert.pem); replaced in one step, unless --out is given')
    .requiredOption('--ca <folder>', 'folder of the signing authority')
    .option('--days <number>', 'validity in days (default: the same as before)', wholeNumber(1, 36_500))
    .option('--host <name|ip...>', 'replace the hosts')
    .option(
      '--node-id <id>',
      'bind a certificate that was not bound to a node',
      wholeNumber(1, Number.MAX_SAFE_INTEGER),
    )
    .option('--out <file>', 'write it here instead; the file must not exist')
    .option('--json', 'print JSON')
    .action(async (file: string, options: RenewOptions) => {
      const { renewCertificate } = await import('@flotilla/node/internal/issue');
      const { readAuthority } = await import('../certificates/read-authority.js');
      const now = systemRuntime.wallClock();
      const [former] = readCertificates(await readText(file, 'Name the certificate that is to be renewed'), file);
      const authority = await readAuthority(options.ca);
      const { host, nodeId, days = daysOf(certificateFacts(former)) } = options;
      const changes = {
        days,
        ...(host === undefined ? {} : { hosts: certificateHosts(host) }),
        ...(nodeId === undefined ? {} : { nodeId }),
      };
      const renewed = await renewCertificate(authority, former.toString(), changes, now);
      const path = options.out ?? file;
      await writeFiles([{ path, text: renewed, access: 'public' }], options.out === undefined ? 'overwrite' : 'keep');
      const [certificate] = readCertificates(renewed, path);
      const facts = certificateFacts(certificate);
      if (options.json === true) json({ files: [path], ...certificateJson(facts, now) });
      else {
        process.stdout.write(certificateText(facts, now));
        line(`wrote       ${path}`);
      }
    });
}

/** Ignores the hour by which certificates are backdated. */
function daysOf({ notBefore, notAfter }: { readonly notBefore: Date; readonly notAfter: Date }): number {
  return Math.max(1, Math.floor((notAfter.getTime() - notBefore.getTime()) / DAY_MS));
}
