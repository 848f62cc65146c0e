// The script of a page that writes the stored data of tabs, or opens it. It is bundled with the release that does so.
import { defineMachine, replicate } from 'flotilla/browser';
import { account, INSTANCES } from './applications.mjs';

const PATIENT = { timeoutMs: 60_000 };
const TYPES = { Uint8Array, ArrayBuffer, Date, Map, Set };

const result = (request) =>
  new Promise((resolve, reject) => {
    request.addEventListener('success', () => resolve(request.result));
    request.addEventListener('error', () => reject(request.error));
  });

/** A state, or the contents of a database, as JSON that keeps the types. */
function toJson(value) {
  const type = Object.keys(TYPES).find((name) => value instanceof TYPES[name]);
  if (type === 'Date') return { type, value: value.getTime() };
  if (type !== undefined) return { type, value: toJson([...(type === 'ArrayBuffer' ? new Uint8Array(value) : value)]) };
  if (typeof value === 'bigint') return { type: 'bigint', value: String(value) };
  if (Array.isArray(value)) return value.map(toJson);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, toJson(part)]));
}

/** For the keys and values of a database. */
function fromJson(json) {
  if (Array.isArray(json)) return json.map(fromJson);
  if (typeof json !== 'object' || json === null) return json;
  if (json.type === 'Uint8Array') return Uint8Array.from(json.value);
  if (json.type === 'ArrayBuffer') return Uint8Array.from(json.value).buffer;
  return Object.fromEntries(Object.entries(json).map(([name, part]) => [name, fromJson(part)]));
}

let member;

globalThis.page = {
  async join(level) {
    member = await replicate({
      machine: account({ defineMachine }, level, () => new Promise(() => undefined)),
      name: 'stored',
    });
  },

  call: (key, command, ...args) => member.of(key, PATIENT)[command](...args),

  async states() {
    const states = {};
    for (const key of INSTANCES) states[key] = toJson(await member.of(key, PATIENT).all());
    return states;
  },

  async find(owner) {
    return (await member.find('byOwner', { equals: owner, ...PATIENT }).page()).items;
  },

  async dump() {
    const databases = [];
    for (const { name, version } of await indexedDB.databases()) {
      const database = await result(indexedDB.open(name));
      const [store] = database.objectStoreNames;
      const reader = database.transaction(store).objectStore(store);
      const [keys, values] = await Promise.all([result(reader.getAllKeys()), result(reader.getAll())]);
      databases.push({ name, version, store, keys: toJson(keys), values: toJson(values) });
      database.close();
    }
    return databases;
  },

  async load(databases) {
    for (const { name, version, store, keys, values } of databases) {
      const request = indexedDB.open(name, version);
      request.addEventListener('upgradeneeded', () => {
        const writer = request.result.createObjectStore(store);
        for (const [at, key] of keys.entries()) writer.put(fromJson(values[at]), fromJson(key));
      });
      (await result(request)).close();
    }
  },
};
