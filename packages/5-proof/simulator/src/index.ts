export type { ElectionTime } from './elections/election-cluster.js';
export type { ElectionFigure, ElectionSetup } from './elections/election-setup.js';
export { compareWithThesis, type ElectionComparison, type ElectionTimes } from './elections/election-times.js';
export type { Fault, FaultAction, FaultFamily, FaultScope, FaultTarget } from './faults/fault.js';
export { FAULTS } from './faults/faults.js';
export type { GraphOutcome } from './graphs/graph-run.js';
export {
  runFiveNodeGraphs,
  type RunFiveNodeGraphsOptions,
  type RunGraphsOptions,
  runLinkCuts,
} from './graphs/run-graphs.js';
export type { QueueBounds } from './invariants/health-rules.js';
export type { Invariant } from './invariants/invariant.js';
export { INVARIANTS } from './invariants/invariants.js';
export type { SimulateMachineOptions, SimulateMachinesOptions } from './machines/machine-options.js';
export { simulateMachine, type SimulateMachineResult, SimulationFailure } from './machines/simulate-machine.js';
export type { NodeEnd, Observation, ObservationKind, Observer, ReplicaId } from './observation/observation.js';
export type { ObservedCluster } from './observation/observed-cluster.js';
export type { ObservedComputer, ObservedGroup, ObservedReplica } from './observation/observed-state.js';
export { drawPlan, type PlanOverrides } from './plan/draw-plan.js';
export type {
  PlannedConfig,
  PlannedDelay,
  SimulationMode,
  SimulationPlan,
  WorkloadPlan,
} from './plan/simulation-plan.js';
export type { Violation } from './run/run-checker.js';
export { type SeedRange, simulate, type SimulateOptions } from './simulate.js';
export type { SimulateResult } from './simulation-tally.js';
export { Simulation, type SimulationOptions, type SimulationResult } from './simulation.js';
export { replayArguments, storyText } from './story/story-text.js';
export type { Story, StoryLine, StoryPlace } from './story/story.js';
export { kvEntry } from './subjects/kv-access.js';
export { stateMachineSubject, type StateMachineSubjectOptions } from './subjects/state-machine-subject.js';
export type { ExpiryCounts, Subject, Workload, WorkloadContext } from './subjects/subject.js';
export type { Application, ApplicationInstance, ApplicationLife } from './world/application.js';
export { type PlannedStart, SimulatedCluster, type SimulatedClusterOptions } from './world/simulated-cluster.js';
export type { SimulatedDisk, SimulatedDiskOptions } from './world/simulated-disk.js';
export type { SimulatedNode, SimulatedNodeOptions, SimulatedNodeState } from './world/simulated-node.js';
