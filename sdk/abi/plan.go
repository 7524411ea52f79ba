package abi

import (
	"encoding/binary"
	"slices"
)

// PlanMagic is the first four bytes of an encoded Plan: "RWLR".
const PlanMagic = 0x524c5752

// Plan layout, in bytes.
const (
	PlanHeaderSize = 32
	RecordSize     = 32
)

// ProposalKind is the action that a Proposal requests.
type ProposalKind uint8

// The kinds of proposal.
const (
	Start   ProposalKind = 1 // run the job on these nodes now
	Reserve ProposalKind = 2 // backfill reservation: an expected start time and nodes; holds no resources
	Preempt ProposalKind = 3 // preempt jobs on these nodes, then start the job there
	Skip    ProposalKind = 4 // leave the job pending, with a reason
)

// SkipReason is the reason why a job stays pending.
type SkipReason uint8

// The reasons that a policy can give.
const (
	BecauseResources SkipReason = 1 // the job is next, but does not fit now
	BecausePriority  SkipReason = 2 // jobs of higher priority need the resources
	BecauseLimit     SkipReason = 3 // earlier starts in the plan have used up a limit
	BecausePolicy    SkipReason = 4 // the policy defers it; Proposal.Text says why
)

// Proposal is one 32-byte record of a plan: {kind u8, reason u8, text u16, job row u32, first u32 and count
// u32 in the plan's node list, at i64, first u32 and count u32 in the plan's victim list}.
type Proposal struct {
	Kind      ProposalKind
	Reason    SkipReason // of a Skip or Reserve
	Text      uint16     // with BecausePolicy: an index into Plan.Reasons, from 1; 0: none
	Job       uint32     // row
	FirstNode uint32     // in Plan.Nodes
	NodeCount uint32
	At        int64 // of a Reserve, Unix milliseconds

	FirstVictim uint32 // in Plan.Victims, of a Preempt
	VictimCount uint32
}

// Plan is a policy's answer to one Picture: proposals, in the order in which to apply them. The encoding has
// a 32-byte header {magic u32, major u16, minor u16, size u32, proposals u32, nodes u32, victims u32, cycle
// u64}, the proposals, the node list and the victim list as u32 rows, and then any sections.
type Plan struct {
	Cycle     uint64
	Proposals []Proposal
	Nodes     []uint32 // rows, shared by the proposals
	Victims   []uint32 // rows of RunningColumns, any one row per job; shared by the proposals
	Reasons   []string // texts of pending reasons, shared by the proposals
	Shares    []Share  // on the first elements of Nodes; Tasks is 0 for equal shares. It requires InputShares

	// GPUs has, for the first elements of Nodes, the row of Devices that gets a start's shards, or AnyGPU. Since ABI 1.5.
	GPUs []uint32
	// VictimOrders has at most one order for each job of Picture.Reclaims. Since ABI 1.5.
	VictimOrders []VictimOrder

	// Ordered says that the policy reports the order in which it takes the jobs. That is Order, as job rows, or the
	// order of the input if Order is empty. Since ABI 1.6.
	Ordered bool
	Order   []uint32

	// State holds the changes made through Picture.Data, sorted by key. It is not encoded.
	State []Entry
}

// NodesOf returns the node rows of a proposal.
func (p *Plan) NodesOf(proposal Proposal) []uint32 {
	return p.Nodes[proposal.FirstNode : proposal.FirstNode+proposal.NodeCount]
}

// VictimsOf returns the running rows of a proposal.
func (p *Plan) VictimsOf(proposal Proposal) []uint32 {
	return p.Victims[proposal.FirstVictim : proposal.FirstVictim+proposal.VictimCount]
}

// ReasonOf returns the text of a proposal's pending reason, or "".
func (p *Plan) ReasonOf(proposal Proposal) string {
	if proposal.Text == 0 || int(proposal.Text) > len(p.Reasons) {
		return ""
	}
	return p.Reasons[proposal.Text-1]
}

// Add appends a proposal with its nodes.
func (p *Plan) Add(proposal Proposal, nodes ...uint32) {
	proposal.FirstNode, proposal.NodeCount = uint32(len(p.Nodes)), uint32(len(nodes))
	p.Nodes = append(p.Nodes, nodes...)
	p.Proposals = append(p.Proposals, proposal)
}

// Size returns the length of the encoded Plan in bytes.
func (p *Plan) Size() int {
	return PlanHeaderSize + RecordSize*len(p.Proposals) + 4*(len(p.Nodes)+len(p.Victims)) + p.sectionsSize()
}

// Encode writes the plan into dst, which must have exactly Size bytes.
func (p *Plan) Encode(dst []byte) {
	le := binary.LittleEndian
	le.PutUint32(dst[0:], PlanMagic)
	le.PutUint16(dst[4:], Major)
	le.PutUint16(dst[6:], Minor)
	le.PutUint32(dst[8:], uint32(len(dst)))
	le.PutUint32(dst[12:], uint32(len(p.Proposals)))
	le.PutUint32(dst[16:], uint32(len(p.Nodes)))
	le.PutUint32(dst[20:], uint32(len(p.Victims)))
	le.PutUint64(dst[24:], p.Cycle)
	at := PlanHeaderSize
	for i := range p.Proposals {
		r, record := &p.Proposals[i], (*[RecordSize]byte)(dst[at:])
		le.PutUint32(record[0:], uint32(r.Kind)|uint32(r.Reason)<<8|uint32(r.Text)<<16)
		le.PutUint32(record[4:], r.Job)
		le.PutUint32(record[8:], r.FirstNode)
		le.PutUint32(record[12:], r.NodeCount)
		le.PutUint64(record[16:], uint64(r.At))
		le.PutUint32(record[24:], r.FirstVictim)
		le.PutUint32(record[28:], r.VictimCount)
		at += RecordSize
	}
	for _, list := range [][]uint32{p.Nodes, p.Victims} {
		for _, n := range list {
			le.PutUint32(dst[at:], n)
			at += 4
		}
	}
	p.encodeSections(dst[at:])
}

// DecodePlan decodes the plan for a scheduling input, and keeps no reference to src. It makes every check
// that needs no cluster state: an out-of-range row or an unknown kind, for example, is an error.
func DecodePlan(src []byte, picture *Picture) (*Plan, error) {
	cycle, nodes, jobs := picture.Cycle, picture.Nodes.Len(), picture.Jobs.Len()
	le := binary.LittleEndian
	if len(src) < PlanHeaderSize || le.Uint32(src) != PlanMagic {
		return nil, malformed("not a plan: # bytes without the magic number", len(src))
	}
	if major := le.Uint16(src[4:]); major != Major {
		return nil, malformed("plan has ABI version #, expected version #", int(major), Major)
	}
	proposals, listed, victims := uint64(le.Uint32(src[12:])), uint64(le.Uint32(src[16:])), uint64(le.Uint32(src[20:]))
	fixed, size := PlanHeaderSize+RecordSize*proposals+4*(listed+victims), uint64(len(src))
	hasSections := le.Uint16(src[6:]) >= sectionsMinor
	if fixed > size || fixed < size && !hasSections || uint64(le.Uint32(src[8:])) != size {
		return nil, malformed("plan of # bytes cannot hold # proposals, # nodes and # victims", len(src), int(proposals), int(listed), int(victims))
	}
	if got := le.Uint64(src[24:]); got != cycle {
		return nil, malformed("plan is for cycle #, expected cycle #", int(got), int(cycle))
	}
	p := &Plan{Cycle: cycle, Proposals: make([]Proposal, proposals), Nodes: make([]uint32, listed)}
	if victims > 0 {
		p.Victims = make([]uint32, victims)
	}
	list := src[PlanHeaderSize+RecordSize*proposals:]
	for i := range p.Nodes {
		p.Nodes[i] = le.Uint32(list[4*i:])
	}
	for i := range p.Victims {
		p.Victims[i] = le.Uint32(list[4*(len(p.Nodes)+i):])
	}
	if at := beyond(p.Nodes, nodes); at >= 0 {
		return nil, malformed("plan names node # of #", int(p.Nodes[at]), nodes)
	}
	if at := beyond(p.Victims, picture.Running.Len()); at >= 0 {
		return nil, malformed("plan names placement # of #", int(p.Victims[at]), picture.Running.Len())
	}
	if err := p.decodeSections(src[fixed:], picture); err != nil {
		return nil, err
	}
	for i := range p.Proposals {
		r := src[PlanHeaderSize+RecordSize*i:]
		p.Proposals[i] = Proposal{
			Kind: ProposalKind(r[0]), Reason: SkipReason(r[1]), Job: le.Uint32(r[4:]),
			FirstNode: le.Uint32(r[8:]), NodeCount: le.Uint32(r[12:]), At: int64(le.Uint64(r[16:])),
			FirstVictim: le.Uint32(r[24:]), VictimCount: le.Uint32(r[28:]),
		}
		if text := le.Uint16(r[2:]); hasSections && text != 0 {
			p.Proposals[i].Text = text
			if int(text) > len(p.Reasons) {
				return nil, malformed("proposal # names reason # of #", i, int(text), len(p.Reasons))
			}
		}
		if err := p.Proposals[i].check(i, jobs, listed, victims, picture.Components.Job); err != nil {
			return nil, err
		}
	}
	return p, nil
}

func (r Proposal) check(i, jobs int, listed, victims uint64, components []uint32) error {
	switch {
	case r.Kind < Start || r.Kind > Skip:
		return malformed("proposal # has the unknown kind #", i, int(r.Kind))
	case uint64(r.Job) >= uint64(jobs):
		return malformed("proposal # names job # of #", i, int(r.Job), jobs)
	case uint64(r.FirstNode)+uint64(r.NodeCount) > listed:
		return malformed("proposal # names nodes outside its plan", i)
	case uint64(r.FirstVictim)+uint64(r.VictimCount) > victims:
		return malformed("proposal # names victims outside its plan", i)
	case r.Kind == Preempt && r.VictimCount == 0 && !slices.Contains(components, r.Job):
		return malformed("proposal # preempts no job for job #", i, int(r.Job))
	case (r.Kind == Start || r.Kind == Preempt) && r.NodeCount == 0:
		return malformed("proposal # starts job # on no node", i, int(r.Job))
	}
	return nil
}
