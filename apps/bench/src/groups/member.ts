// A process with one MultiRaft node. Its argument is a MemberPlan as JSON.
import { answerCalls } from '../processes/remote.js';
import { type MemberPlan, MemberNode } from './member-node.js';

answerCalls(new MemberNode(JSON.parse(process.argv[2] ?? '') as MemberPlan));
