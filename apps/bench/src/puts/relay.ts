// A process with one RelayNode.
import { answerCalls } from '../processes/remote.js';
import { RelayNode } from './relay-node.js';

answerCalls(new RelayNode());
