// Runs one measurement in a separate process, so that the compiler's optimisations for one do not affect the next.
import type { CoreShape } from './core-shape.js';
import { measureCore } from './measure-core.js';

const shape = JSON.parse(process.argv[2] ?? '') as CoreShape;
process.stdout.write(`${JSON.stringify(measureCore(shape))}\n`);
