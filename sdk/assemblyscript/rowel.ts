// The AssemblyScript SDK for Rowel plugins. docs/plugins/abi.md specifies the records.
//
//   asc inorder.ts -O3 --runtime stub --use abort=rowel/failed -o inorder.wasm
//
// The stub runtime frees nothing. Large answers reuse a Room; the host replaces an instance before other
// allocations fill its memory.

// @ts-ignore: decorator
@external("rowel", "log")
declare function hostLog(level: i32, pointer: usize, size: i32): void;

// State and feeds: see docs/plugins/data.md. Names and keys are UTF-8.
// @ts-ignore: decorator
@external("rowel", "feed_info") export declare function feedInfo(name: usize, size: u32, info: usize): bool;
// @ts-ignore: decorator
@external("rowel", "feed_read") export declare function feedRead(name: usize, size: u32, buffer: usize, capacity: u32): u32;
// @ts-ignore: decorator
@external("rowel", "state_get") export declare function stateGet(key: usize, size: u32, buffer: usize, capacity: u32): u32;
// @ts-ignore: decorator
@external("rowel", "state_keys") export declare function stateKeys(prefix: usize, size: u32, buffer: usize, capacity: u32): u32;
// @ts-ignore: decorator
@external("rowel", "state_set") export declare function stateSet(key: usize, size: u32, value: usize, valueSize: u32): void;
// @ts-ignore: decorator
@external("rowel", "state_free") export declare function stateFree(): u32;

// The result of rowel_abi_v1.
// BEGIN GENERATED version: go test ./sdk/abi -update
export const MINOR: i32 = 8;
// END GENERATED

export enum Level { Debug, Info, Warn, Error }
export enum Because { Resources = 1, Priority = 2, Limit = 3, Policy = 4 }
export enum Preempt { Never, Cancel, Requeue, Suspend }

export const NO_LIMIT: u32 = u32.MAX_VALUE; // an unlimited job's time limit
export const NEVER: i64 = (1 << 62) - 1;    // an unlimited job's end time
export const UNMEASURED: u32 = u32.MAX_VALUE; // a node load that is unknown

/** Writes one line to the host's log. */
export function log(level: Level, line: string): void {
  const bytes = String.UTF8.encode(line);
  hostLog(level, changetype<usize>(bytes), bytes.byteLength);
}

/** A growable buffer that is reused across calls. */
export class Room {
  at: usize = 0;
  size: usize = 0;

  atLeast(size: usize): usize {
    if (size > this.size || this.at == 0) {
      const grown = heap.alloc(size + size / 4 + 16);
      if (this.size > 0) memory.copy(grown, this.at, this.size);
      this.at = grown;
      this.size = size + size / 4;
    }
    return this.at;
  }
}

const input = new Room();
const answer = new Room();

/** Implements rowel_alloc. */
export function alloc(size: u32): usize {
  return input.atLeast(size);
}

/** Packs a pointer and a size into a result. The bytes must stay valid until the next call. */
export function result(at: usize, size: u32): u64 {
  return (<u64>at << 32) | size;
}

/** Returns text as a result. */
export function text(said: string): u64 {
  const size = String.UTF8.byteLength(said);
  const at = answer.atLeast(size);
  String.UTF8.encodeUnsafe(changetype<usize>(said), said.length, at);
  return result(at, size);
}

/** A column of u32. */
// @ts-ignore: decorator
@unmanaged
export class Words {
  @inline
  @operator("[]")
  get(i: u32): u32 {
    return load<u32>(changetype<usize>(this) + (<usize>i << 2));
  }

  @inline
  @operator("[]=")
  set(i: u32, value: u32): void {
    store<u32>(changetype<usize>(this) + (<usize>i << 2), value);
  }
}

/** A column of u64 or i64. */
// @ts-ignore: decorator
@unmanaged
export class Longs {
  @inline
  @operator("[]")
  get(i: u32): u64 {
    return load<u64>(changetype<usize>(this) + (<usize>i << 3));
  }
}

/** The scheduling input. Its columns point into the input buffer; nothing is copied. */
export class Picture {
  cycle: u64 = load<u64>(input.at, 16);
  now: i64 = load<i64>(input.at, 24);
  seed: u64 = load<u64>(input.at, 32);
  nodes: u32 = load<u32>(input.at, 40);
  jobs: u32 = load<u32>(input.at, 44);
  running: u32 = load<u32>(input.at, 48);
  sets: u32 = load<u32>(input.at, 52);
  strings: u32 = load<u32>(input.at, 56);
  setWords: u32 = (load<u32>(input.at, 40) + 63) / 64;

  // BEGIN GENERATED columns: go test ./sdk/abi -update
  nodeCPUs: Words = words(1);
  nodeMemory: Words = words(2);
  nodeCPUsFree: Words = words(3);
  nodeMemoryFree: Words = words(4);
  nodeWeight: Words = words(5);
  nodeName: Words = words(6);
  jobID: Longs = longs(20);
  jobPriority: Words = words(21);
  jobSubmitted: Longs = longs(22);
  jobNodes: Words = words(23);
  jobCPUs: Words = words(24);
  jobMemory: Words = words(25);
  jobLimit: Words = words(26);
  jobSet: Words = words(27);
  jobCount: Words = words(28);
  jobUser: Words = words(29);
  jobDemand: Rows<u32> = new Rows<u32>(30);
  jobTakes: Rows<u32> = new Rows<u32>(31);
  jobLevel: Rows<u32> = new Rows<u32>(32);
  runningJob: Longs = longs(40);
  runningNode: Words = words(41);
  runningCPUs: Words = words(42);
  runningMemory: Words = words(43);
  runningEnd: Longs = longs(44);
  runningPriority: Words = words(45);
  runningDemand: Rows<u32> = new Rows<u32>(46);
  runningLevel: Rows<u32> = new Rows<u32>(47);
  runningEnding: Rows<u8> = new Rows<u8>(48);
  setBits: Longs = longs(60);
  stringEnds: Words = words(61);
  stringBytes: usize = column(62);
  gresKind: Rows<u32> = new Rows<u32>(70);
  gresOf: Rows<u32> = new Rows<u32>(71);
  gresTotal: Rows<u32> = new Rows<u32>(72);
  gresFree: Rows<u32> = new Rows<u32>(73);
  demandWhole: Rows<u8> = new Rows<u8>(74);
  demandGres: Rows<u32> = new Rows<u32>(75);
  limitLeft: Rows<u64> = new Rows<u64>(80);
  takesEnd: Rows<u32> = new Rows<u32>(81);
  takesLimit: Rows<u32> = new Rows<u32>(82);
  takesAmount: Rows<u64> = new Rows<u64>(83);
  levelTier: Rows<u32> = new Rows<u32>(90);
  levelPreempt: Rows<u8> = new Rows<u8>(91);
  levelOver: Rows<u64> = new Rows<u64>(92);
  promiseJob: Rows<u32> = new Rows<u32>(100);
  promiseAt: Rows<i64> = new Rows<i64>(101);
  promiseEnd: Rows<u32> = new Rows<u32>(102);
  promiseNode: Rows<u32> = new Rows<u32>(103);
  nodeLabels: Rows<u32> = new Rows<u32>(7); // input "labels", a list of pairs
  nodeFeatures: Rows<u32> = new Rows<u32>(8); // input "labels", a list of pairs
  nodeLoad: Rows<u32> = new Rows<u32>(9); // input "load"
  jobOverride: Rows<u8> = new Rows<u8>(14);
  jobAgesSince: Rows<i64> = new Rows<i64>(12); // input "ages"
  jobPreference: Rows<u32> = new Rows<u32>(16);
  jobSplit: Rows<u32> = new Rows<u32>(18); // input "shares"
  jobPeers: Rows<u32> = new Rows<u32>(19); // input "peers"
  jobAccount: Rows<u32> = new Rows<u32>(33); // input "jobs", a string
  jobQOS: Rows<u32> = new Rows<u32>(34); // input "jobs", a string
  jobPartition: Rows<u32> = new Rows<u32>(35); // input "jobs", a string
  jobName: Rows<u32> = new Rows<u32>(36); // input "jobs", a string
  jobComment: Rows<u32> = new Rows<u32>(37); // input "jobs", a string
  jobHints: Rows<u32> = new Rows<u32>(38); // input "jobs", a list of pairs
  jobLicenses: Rows<u32> = new Rows<u32>(39); // input "jobs", a list of pairs
  runningAccount: Rows<u32> = new Rows<u32>(49); // input "running", a string
  runningQOS: Rows<u32> = new Rows<u32>(50); // input "running", a string
  runningPartition: Rows<u32> = new Rows<u32>(51); // input "running", a string
  runningName: Rows<u32> = new Rows<u32>(52); // input "running", a string
  runningComment: Rows<u32> = new Rows<u32>(53); // input "running", a string
  runningHints: Rows<u32> = new Rows<u32>(54); // input "running", a list of pairs
  runningLicenses: Rows<u32> = new Rows<u32>(55); // input "running", a list of pairs
  runningUser: Rows<u32> = new Rows<u32>(56); // input "running", a string
  runningStart: Rows<i64> = new Rows<i64>(57); // input "running"
  runningPeers: Rows<u32> = new Rows<u32>(58); // input "peers"
  runningCost: Rows<u32> = new Rows<u32>(59);
  promiseTasks: Rows<u32> = new Rows<u32>(104); // input "shares"
  promiseGres: Rows<u32> = new Rows<u32>(105); // input "shares"
  pairEnd: Rows<u32> = new Rows<u32>(110);
  pairKey: Rows<u32> = new Rows<u32>(112);
  pairValue: Rows<u32> = new Rows<u32>(113);
  usageAccount: Rows<u32> = new Rows<u32>(120); // input "usage", a string
  usageUser: Rows<u32> = new Rows<u32>(121); // input "usage", a string
  usageParent: Rows<u32> = new Rows<u32>(122); // input "usage"
  usageShares: Rows<u32> = new Rows<u32>(123); // input "usage"
  usageUsed: Rows<u64> = new Rows<u64>(124); // input "usage"
  quotaScope: Rows<u32> = new Rows<u32>(130); // input "usage", a string
  quotaName: Rows<u32> = new Rows<u32>(131); // input "usage", a string
  quotaUser: Rows<u32> = new Rows<u32>(132); // input "usage", a string
  quotaResource: Rows<u32> = new Rows<u32>(133); // input "usage", a string
  quotaMax: Rows<u64> = new Rows<u64>(134); // input "usage"
  quotaUsed: Rows<u64> = new Rows<u64>(135); // input "usage"
  finishedJob: Rows<u64> = new Rows<u64>(140); // input "finished"
  finishedSequence: Rows<u64> = new Rows<u64>(141); // input "finished"
  finishedUser: Rows<u32> = new Rows<u32>(142); // input "finished", a string
  finishedAccount: Rows<u32> = new Rows<u32>(143); // input "finished", a string
  finishedName: Rows<u32> = new Rows<u32>(144); // input "finished", a string
  finishedState: Rows<u32> = new Rows<u32>(145); // input "finished", a string
  finishedSubmitted: Rows<i64> = new Rows<i64>(146); // input "finished"
  finishedStart: Rows<i64> = new Rows<i64>(147); // input "finished"
  finishedEnd: Rows<i64> = new Rows<i64>(148); // input "finished"
  finishedRunTime: Rows<u32> = new Rows<u32>(149); // input "finished"
  finishedLimit: Rows<u32> = new Rows<u32>(150); // input "finished"
  finishedNodes: Rows<u32> = new Rows<u32>(151); // input "finished"
  finishedCPUs: Rows<u32> = new Rows<u32>(152); // input "finished"
  splitMinNodes: Rows<u32> = new Rows<u32>(160); // input "shares"
  splitMaxNodes: Rows<u32> = new Rows<u32>(161); // input "shares"
  splitTasks: Rows<u32> = new Rows<u32>(162); // input "shares"
  splitMaxTasks: Rows<u32> = new Rows<u32>(163); // input "shares"
  splitGres: Rows<u32> = new Rows<u32>(164); // input "shares"
  splitMinCPUs: Rows<u32> = new Rows<u32>(165); // input "shares"
  splitTaskCPUs: Rows<u32> = new Rows<u32>(166); // input "shares"
  splitUnitCPUs: Rows<u32> = new Rows<u32>(167); // input "shares"
  splitCoreUse: Rows<u32> = new Rows<u32>(168); // input "shares"
  splitCoreCPUs: Rows<u32> = new Rows<u32>(169); // input "shares"
  splitMemory: Rows<u32> = new Rows<u32>(170); // input "shares"
  splitMemoryPerCPU: Rows<u32> = new Rows<u32>(171); // input "shares"
  splitUnitMemory: Rows<u32> = new Rows<u32>(172); // input "shares"
  splitDemand: Rows<u32> = new Rows<u32>(173); // input "shares"
  splitUnitDemand: Rows<u32> = new Rows<u32>(174); // input "shares"
  deviceNode: Rows<u32> = new Rows<u32>(180);
  deviceKind: Rows<u32> = new Rows<u32>(181);
  deviceShardKind: Rows<u32> = new Rows<u32>(182);
  deviceShards: Rows<u32> = new Rows<u32>(183);
  deviceFree: Rows<u32> = new Rows<u32>(184);
  deviceuseRunning: Rows<u32> = new Rows<u32>(186);
  deviceuseDevice: Rows<u32> = new Rows<u32>(187);
  deviceuseShards: Rows<u32> = new Rows<u32>(188);
  reclaimJob: Rows<u32> = new Rows<u32>(190);
  reclaimHolder: Rows<u32> = new Rows<u32>(192);
  componentJob: Rows<u32> = new Rows<u32>(194); // input "components"
  componentLeader: Rows<u32> = new Rows<u32>(195); // input "components"
  alternativeJob: Rows<u32> = new Rows<u32>(196); // input "alternatives"
  alternativeDefault: Rows<u32> = new Rows<u32>(197); // input "alternatives"
  preferenceRank: Rows<u32> = new Rows<u32>(200);
  // END GENERATED

  /** The text for a value of a string column. */
  string(index: u32): string {
    const start: u32 = index ? this.stringEnds[index - 1] : 0;
    return String.UTF8.decodeUnsafe(this.stringBytes + start, this.stringEnds[index] - start);
  }

  /** The value of a key in a list of pairs, such as a node's labels, or null. */
  lookup(list: u32, key: string): string | null {
    if (list == 0) return null;
    for (let i = this.pairEnd[list - 1]; i < this.pairEnd[list]; i++) {
      if (this.string(this.pairKey[i]) == key) return this.string(this.pairValue[i]);
    }
    return null;
  }

  /** Whether the job may run on the node. */
  @inline
  may(job: u32, node: u32): bool {
    return ((this.setBits[this.jobSet[job] * this.setWords + node / 64] >> (node % 64)) & 1) != 0;
  }
}

function words(id: u16): Words { return changetype<Words>(column(id)); }
function longs(id: u16): Longs { return changetype<Longs>(column(id)); }

/** The address of a column's directory entry; 0 if the column is omitted. */
function entry(id: u16): usize {
  const count = load<u32>(input.at, 12);
  for (let i: u32 = 0; i < count; i++) {
    const at = input.at + 64 + 16 * <usize>i;
    if (load<u16>(at) == id) return at;
  }
  return 0;
}

/** The address of a column's first element. */
function column(id: u16): usize {
  const at = entry(id);
  if (at) return input.at + load<u32>(at, 4);
  log(Level.Error, "scheduling input lacks column " + id.toString());
  return unreachable();
}

/** An optional column. If it is omitted, its rows read as 0. */
export class Rows<T> {
  length: u32 = 0;
  private at: usize = 0;

  constructor(id: u16) {
    const at = entry(id);
    if (at) {
      this.length = load<u32>(at, 8);
      this.at = input.at + load<u32>(at, 4);
    }
  }

  @inline
  @operator("[]")
  get(i: u32): T {
    return i < this.length ? load<T>(this.at + <usize>i * sizeof<T>()) : <T>0;
  }
}

/** Decodes the current call's input of that size. */
export function open(size: u32): Picture {
  if (size < 64 || load<u32>(input.at) != 0x504c5752 || load<u16>(input.at, 4) != 1) unreachable();
  return new Picture();
}

/** The plan: proposals in the order in which to apply them. */
export class Plan {
  private proposals: Room = new Room();
  private list: Room = new Room();
  private victims: Room = new Room();
  private sections: Room = new Room();
  private sectionsSize: u32 = 0;
  private reasons: u32 = 0;
  private count: u32 = 0;
  private listed: u32 = 0;
  private going: u32 = 0;

  begin(): void {
    this.count = this.listed = this.going = this.reasons = this.sectionsSize = 0;
  }

  /** Starts the job now, on the requested number of distinct nodes from its set. */
  start(job: u32, nodes: Words, count: u32): void { this.propose(1, 0, job, 0, nodes, count); }

  /** Records a backfill reservation: the job's expected start time and nodes. It holds no resources. */
  reserve(job: u32, at: i64, nodes: Words, count: u32): void { this.propose(2, Because.Resources, job, at, nodes, count); }

  /** Preempts running jobs so that the job can start on the nodes. Each victim is any one running row of its job. */
  preempt(job: u32, nodes: Words, count: u32, victims: Words, going: u32): void {
    this.propose(3, 0, job, 0, nodes, count);
    const record = this.proposals.at + 32 * (<usize>this.count - 1);
    store<u32>(record, this.going, 24);
    store<u32>(record, going, 28);
    const to = this.victims.atLeast(4 * (<usize>this.going + going));
    memory.copy(to + 4 * <usize>this.going, changetype<usize>(victims), 4 * <usize>going);
    this.going += going;
  }

  /** Follows start: on node i of that start, the job's shards go to this row of the devices. */
  chooseGPU(i: u32, device: u32): void {
    const first = load<u32>(this.proposals.at + 32 * (<usize>this.count - 1), 8);
    store<u32>(this.section(3, first + i, 1), device);
  }

  /** Sets, once, the order in which a job of reclaimJob preempts rows of reclaimHolder for their licenses. */
  orderLicenseVictims(job: u32, rows: Words, count: u32): void {
    memory.copy(this.section(4, job, count), changetype<usize>(rows), 4 * <usize>count);
  }

  /** Appends a section that consists of one word and count more, and returns the address of those. */
  private section(kind: u32, first: u32, count: u32): usize {
    const at = this.sections.atLeast(this.sectionsSize + 12 + 4 * count) + this.sectionsSize;
    store<u32>(at, kind);
    store<u32>(at, 4 + 4 * count, 4);
    store<u32>(at, first, 8);
    this.sectionsSize += 12 + 4 * count;
    return at + 12;
  }

  /** Leaves the job pending, with that reason. */
  skip(job: u32, because: Because): void { this.propose(4, because, job, 0, changetype<Words>(0), 0); }

  /** Keeps the job pending, with a reason for rowel queue and rowel explain. The reason is cut to 256 bytes. */
  defer(job: u32, reason: string): void {
    this.skip(job, Because.Policy);
    let size = <u32>String.UTF8.byteLength(reason);
    if (size == 0 || this.reasons == 0xffff) return;
    const at = this.sections.atLeast(this.sectionsSize + 8 + size) + this.sectionsSize;
    String.UTF8.encodeUnsafe(changetype<usize>(reason), reason.length, at + 8);
    if (size > 256) {
      size = 256;
      while ((load<u8>(at + 8 + size) & 0xc0) == 0x80) size--;
    }
    store<u32>(at, 1);
    store<u32>(at, size, 4);
    this.sectionsSize += 8 + size;
    store<u16>(this.proposals.at + 32 * (<usize>this.count - 1), <u16>++this.reasons, 2);
  }

  private propose(kind: u8, reason: i32, job: u32, time: i64, nodes: Words, count: u32): void {
    const at = this.proposals.atLeast(32 * (<usize>this.count + 1)) + 32 * <usize>this.count;
    store<u8>(at, kind);
    store<u8>(at, <u8>reason, 1);
    store<u16>(at, 0, 2);
    store<u32>(at, job, 4);
    store<u32>(at, count ? this.listed : 0, 8);
    store<u32>(at, count, 12);
    store<i64>(at, time, 16);
    store<u64>(at, 0, 24);
    this.count++;
    if (count == 0) return;
    const to = this.list.atLeast(4 * (<usize>this.listed + count));
    memory.copy(to + 4 * <usize>this.listed, changetype<usize>(nodes), 4 * <usize>count);
    this.listed += count;
  }

  /** The answer of rowel_policy_cycle. */
  end(p: Picture): u64 {
    const records = 32 * this.count, lists = 4 * this.listed, size = 32 + records + lists + 4 * this.going + this.sectionsSize;
    const at = answer.atLeast(size);
    store<u32>(at, 0x524c5752);
    store<u32>(at, 1 | MINOR << 16, 4);
    store<u32>(at, size, 8);
    store<u32>(at, this.count, 12);
    store<u32>(at, this.listed, 16);
    store<u32>(at, this.going, 20);
    store<u64>(at, p.cycle, 24);
    memory.copy(at + 32, this.proposals.at, records);
    memory.copy(at + 32 + records, this.list.at, lists);
    memory.copy(at + 32 + records + lists, this.victims.at, 4 * this.going);
    memory.copy(at + size - this.sectionsSize, this.sections.at, this.sectionsSize);
    return result(at, size);
  }
}

/** The first field of that name, at any depth, whose value is a non-negative integer, or the default. */
export function number(size: u32, name: string, or: u64): u64 {
  const json = String.UTF8.decodeUnsafe(input.at, size);
  let at = 0;
  while (at < json.length) {
    if (json.charCodeAt(at++) != 0x22) continue;
    const from = at;
    while (at < json.length && json.charCodeAt(at) != 0x22) at += json.charCodeAt(at) == 0x5c ? 2 : 1;
    const named = json.substring(from, at) == name;
    at = blanks(json, at + 1);
    if (!named || at >= json.length || json.charCodeAt(at) != 0x3a) continue;
    at = blanks(json, at + 1);
    let digits = 0;
    let value: u64 = 0;
    for (; at < json.length && json.charCodeAt(at) >= 0x30 && json.charCodeAt(at) <= 0x39; at++, digits++) {
      value = value * 10 + (json.charCodeAt(at) - 0x30);
    }
    if (digits > 0) return value;
  }
  return or;
}

function blanks(json: string, at: i32): i32 {
  while (at < json.length && json.charCodeAt(at) <= 0x20) at++;
  return at;
}

/** The abort handler: compile with --use abort=rowel/failed. */
export function failed(message: string | null, file: string | null, line: u32, column: u32): void {
  log(Level.Error, (message ? message : "abort") + " at " + (file ? file : "") + ":" + line.toString());
  unreachable();
}
