import { denoHere, parseHttpAddress, parsePath } from '@flotilla/node/internal';
import { readServerIdentity, validateConfig } from '@flotilla/node/internal/server';
import { Command, Option } from 'commander';
import { visibleEnvironment } from '../config/environment.js';
import { loadSettings } from '../config/load-settings.js';
import { serveConfig } from '../config/serve-config.js';
import { OTHER_VARIABLES, SERVE_SETTINGS } from '../config/serve-settings.js';
import { flagOf, type Setting, variableOf } from '../config/setting.js';
import { ExitCode } from '../errors/exit-code.js';
import { line } from '../output/print.js';
import { runServer } from '../serve/run-server.js';

/** `flotilla serve`: one server, in the foreground, until SIGINT or SIGTERM. */
export function serveCommand(): Command {
  const command = new Command('serve')
    .description('run one server until it is interrupted')
    .option('--config <file>', 'JSON file with settings (or FLOTILLA_CONFIG)')
    .option('--print-config', 'print each setting, its value and where it came from, and end')
    .option('--check-config', 'check the settings and certificates without starting, and end: exit code 0 or 2');
  for (const setting of SERVE_SETTINGS) command.addOption(optionOf(setting));
  return command.action(async (options: Record<string, string | boolean | undefined>) => {
    process.exitCode = await serve(options);
  });
}

function optionOf(setting: Setting): Option {
  const fallback = setting.default === undefined ? '' : `; default ${JSON.stringify(setting.default)}`;
  const value =
    setting.kind === 'boolean' ? ' [true|false]' : setting.kind === 'list' ? ' <a,b,…>' : ` <${setting.kind}>`;
  return new Option(
    `${flagOf(setting.name)}${value}`,
    `${setting.description} (${variableOf(setting.name)}${fallback})`,
  );
}

async function serve(options: Record<string, string | boolean | undefined>): Promise<number> {
  const flags = new Map(
    Object.entries(options).filter((entry): entry is [string, string | boolean] => entry[1] !== undefined),
  );
  const names = [...SERVE_SETTINGS.map((setting) => variableOf(setting.name)), ...OTHER_VARIABLES];
  const environment = visibleEnvironment(process.env, names, denoHere());
  const named = environment['FLOTILLA_CONFIG'];
  const file = (options['config'] as string | undefined) ?? (named && parsePath(named, 'FLOTILLA_CONFIG'));
  const loaded = await loadSettings({
    settings: SERVE_SETTINGS,
    flags,
    environment,
    file,
    otherVariables: OTHER_VARIABLES,
  });
  const config = serveConfig(loaded.values, loaded.sources, environment);
  if (options['printConfig'] === true) {
    for (const { name } of SERVE_SETTINGS) {
      line(`${name} = ${JSON.stringify(loaded.values.get(name) ?? null)}  (${loaded.sources.get(name) ?? 'not set'})`);
    }
  }
  if (options['checkConfig'] === true) {
    parseHttpAddress(config.http);
    validateConfig(config);
    await readServerIdentity(config);
    line(`the configuration is valid${file === undefined ? '' : `: ${file}`}`);
  }
  if (options['printConfig'] === true || options['checkConfig'] === true) return ExitCode.ok;
  return await runServer(config, loaded.serviceVariables);
}
