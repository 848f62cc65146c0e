export { machineConformance, type MachineConformanceOptions } from './conformance/machine-suite.js';
