// Inorder is a policy in AssemblyScript: jobs start in priority order, and none overtakes a blocked job.
// A job with the hint wait-for is deferred.
import { alloc, text, open, Because, MINOR, Picture, Plan, Room, Words } from "./rowel";

export function rowel_abi_v1(): i32 { return MINOR; }
export function rowel_alloc(size: u32): usize { return alloc(size); }
export function rowel_describe(): u64 {
  return text('{"abi":1,"kind":"policy","name":"inorder-as","version":"1.0.0","inputs":["jobs"],"description":"Priority order without backfill."}');
}

const plan = new Plan();
const cpusRoom = new Room();
const memoryRoom = new Room();
const chosenRoom = new Room();

export function rowel_policy_cycle(size: u32): u64 {
  const p = open(size);
  const cpus = copy(cpusRoom, p.nodeCPUsFree, p.nodes), memory = copy(memoryRoom, p.nodeMemoryFree, p.nodes);
  const chosen = changetype<Words>(chosenRoom.atLeast(4 * <usize>p.nodes));
  const order = queue(p);
  let stopped = false;
  plan.begin();
  for (let i = 0; i < order.length; i++) {
    const job = order[i];
    const awaited = p.lookup(p.jobHints[job], "wait-for");
    if (awaited !== null) {
      plan.defer(job, "waiting for " + awaited);
      continue;
    }
    let left = p.jobCount[job];
    while (!stopped && left > 0 && start(p, job, cpus, memory, chosen)) left--;
    if (left == 0) continue;
    plan.skip(job, stopped ? Because.Priority : Because.Resources);
    stopped = true;
  }
  return plan.end(p);
}

// Starts the job on the first nodes that have room; false: there are too few.
function start(p: Picture, job: u32, cpus: Words, memory: Words, chosen: Words): bool {
  const need = p.jobNodes[job], ofCPUs = p.jobCPUs[job], ofMemory = p.jobMemory[job];
  let found: u32 = 0;
  for (let n: u32 = 0; n < p.nodes && found < need; n++) {
    if (cpus[n] >= ofCPUs && memory[n] >= ofMemory && p.may(job, n)) chosen[found++] = n;
  }
  if (found < need || need == 0) return false;
  for (let i: u32 = 0; i < need; i++) {
    const n = chosen[i];
    cpus[n] = cpus[n] - ofCPUs;
    memory[n] = memory[n] - ofMemory;
  }
  plan.start(job, chosen, need);
  return true;
}

// What sorting looks at: functions here cannot capture.
let sorted: Picture = changetype<Picture>(0);

// Higher priority first, then lower ID, then the first row.
function queue(p: Picture): StaticArray<u32> {
  sorted = p;
  const rows = new StaticArray<u32>(p.jobs);
  for (let i = 0; i < rows.length; i++) rows[i] = i;
  rows.sort((a, b) => {
    if (sorted.jobPriority[a] != sorted.jobPriority[b]) return sorted.jobPriority[a] > sorted.jobPriority[b] ? -1 : 1;
    if (sorted.jobID[a] != sorted.jobID[b]) return sorted.jobID[a] < sorted.jobID[b] ? -1 : 1;
    return a < b ? -1 : 1;
  });
  return rows;
}

function copy(room: Room, from: Words, rows: u32): Words {
  const to = room.atLeast(4 * <usize>rows);
  memory.copy(to, changetype<usize>(from), 4 * <usize>rows);
  return changetype<Words>(to);
}
