# Three copies of the application under pm2, on one computer. In production, each computer has one of these entries.
apps:
  - &copy
    name: seats-1
    script: main.ts
    interpreter: node
    # In ms. By default, pm2 kills a process 1.6 seconds after it has asked it to stop.
    kill_timeout: 30000
    env:
      PORT: 8081
      FOLDER: data/1
      LISTEN: ws://127.0.0.1:7181
      SEEDS: &seeds ws://127.0.0.1:7181,ws://127.0.0.1:7182,ws://127.0.0.1:7183
  - <<: *copy
    name: seats-2
    env: { PORT: 8082, FOLDER: data/2, LISTEN: 'ws://127.0.0.1:7182', SEEDS: *seeds }
  - <<: *copy
    name: seats-3
    env: { PORT: 8083, FOLDER: data/3, LISTEN: 'ws://127.0.0.1:7183', SEEDS: *seeds }
