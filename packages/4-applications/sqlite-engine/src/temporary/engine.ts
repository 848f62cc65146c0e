import type { TemporaryEngine } from './engine-api.js';
import { rowsOf } from './file-rows.js';
import { loadDatabase } from './loaded-database.js';
import { createFolder } from './temporary-folder.js';
import { startMember } from './temporary-member.js';

export const ENGINE: TemporaryEngine = { loadDatabase, createFolder, startMember, rowsOf };
