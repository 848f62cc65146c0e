import { once } from 'node:events';
import { connect as connectSocket, type Socket } from 'node:net';
import { join } from 'node:path';
import { answersOk, commandLine, freePorts, temporaryFolder, until } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { connect } from './harness/client.js';
import { start } from './harness/program.js';

/** The server's limit of file descriptors, and the number of idle connections. */
const DESCRIPTORS = 100;
const CONNECTIONS = 300;

test.runIf(process.platform === 'linux')(
  'a server that runs out of file descriptors refuses connections, survives, and serves real clients',
  async () => {
    await using folder = await temporaryFolder();
    const [port = 0, httpPort = 0] = await freePorts(2);
    const endpoint = `ws://127.0.0.1:${port}`;
    const http = `http://127.0.0.1:${httpPort}`;
    const node = commandLine('node');
    const server = start(
      [
        'serve',
        '--data-folder',
        join(folder.path, 'data'),
        '--listen',
        endpoint,
        '--seeds',
        endpoint,
        '--founders=1',
        '--http',
        http,
      ],
      {
        cwd: folder.path,
        on: {
          command: 'sh',
          args: ['-c', `ulimit -n ${DESCRIPTORS}; exec "$0" "$@"`, node.command, ...node.args],
        },
      },
    );
    const silent: Socket[] = [];
    try {
      await until('the server is ready', async () => await answersOk(`${http}/readyz`));
      for (const target of [port, httpPort]) {
        for (let count = 0; count < CONNECTIONS; count++) {
          const socket = connectSocket(target, '127.0.0.1').on('error', () => undefined);
          silent.push(socket);
          await once(socket, 'connect');
        }
      }
      await using connected = await connect([endpoint]);
      for (let count = 0; count < 20; count++) await connected.client.put(`key-${count}`, 'value');
      await connected.client.admin.members.add();
      expect(server.isRunning, server.stderr).toBe(true);
    } finally {
      for (const socket of silent) socket.destroy();
      expect(await server.end('SIGTERM')).toMatchObject({ code: 0 });
    }
  },
);
