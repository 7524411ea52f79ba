package abi

import "encoding/binary"

// PlanMagic opens a plan: "RWLR".
const PlanMagic = 0x524c5752

// Plan layout, in bytes.
const (
	PlanHeaderSize = 32
	RecordSize     = 32
)

// ProposalKind says what a record of a plan proposes.
type ProposalKind uint8

// The kinds of proposal.
const (
	Start   ProposalKind = 1 // run the job on these nodes now
	Reserve ProposalKind = 2 // expected to start on these nodes at that time; nothing is held
	Preempt ProposalKind = 3 // jobs that run on these nodes make way, then it starts there
	Skip    ProposalKind = 4 // not now, for this reason
)

// SkipReason says why a job was passed over.
type SkipReason uint8

// The reasons that a policy can give.
const (
	BecauseResources SkipReason = 1 // it is its turn, but it does not fit now
	BecausePriority  SkipReason = 2 // jobs ahead of it need what it could use
	BecauseLimit     SkipReason = 3 // what starts ahead of it leaves too little under a limit
	BecausePolicy    SkipReason = 4 // the policy defers it; Proposal.Text says why
)

// Proposal is one record of a plan, of 32 bytes: {kind u8, reason u8, text u16,
// job row u32, first u32 and count u32 in the plan's node list, at i64, first u32 and count
// u32 in the plan's list of victims}.
type Proposal struct {
	Kind      ProposalKind
	Reason    SkipReason // of a Skip or Reserve
	Text      uint16     // of BecausePolicy: its place in Plan.Reasons, from 1; 0: none
	Job       uint32     // row
	FirstNode uint32     // in Plan.Nodes
	NodeCount uint32
	At        int64 // of a Reserve, Unix milliseconds

	FirstVictim uint32 // in Plan.Victims, of a Preempt
	VictimCount uint32
}

// Plan is a policy's answer to one picture: proposals in the order in which they are
// to be admitted. The layout: a header of 32 bytes {magic u32, major u16, minor u16,
// size u32, proposals u32, nodes u32, victims u32, cycle u64}, the proposals, then the
// node list and the list of victims as u32 rows, then any sections.
type Plan struct {
	Cycle     uint64
	Proposals []Proposal
	Nodes     []uint32 // rows, shared by the proposals
	Victims   []uint32 // rows of RunningColumns, any of each job; shared by the proposals
	Reasons   []string // pending reasons in words, shared by the proposals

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

// ReasonOf returns a proposal's pending reason in words, or "".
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

// Size returns the bytes that Encode writes.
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

// DecodePlan reads a plan that answers a picture. It copies what it keeps. It checks
// everything that can be checked without the state: a plan that names a row that does not
// exist, or an unknown kind, is an error.
func DecodePlan(src []byte, picture *Picture) (*Plan, error) {
	cycle, nodes, jobs := picture.Cycle, picture.Nodes.Len(), picture.Jobs.Len()
	le := binary.LittleEndian
	if len(src) < PlanHeaderSize || le.Uint32(src) != PlanMagic {
		return nil, malformed("not a plan: # bytes without its magic number", len(src))
	}
	if major := le.Uint16(src[4:]); major != Major {
		return nil, malformed("plan of ABI version #, this is version #", int(major), Major)
	}
	proposals, listed, victims := uint64(le.Uint32(src[12:])), uint64(le.Uint32(src[16:])), uint64(le.Uint32(src[20:]))
	fixed, size := PlanHeaderSize+RecordSize*proposals+4*(listed+victims), uint64(len(src))
	hasSections := le.Uint16(src[6:]) >= sectionsMinor
	if fixed > size || fixed < size && !hasSections || uint64(le.Uint32(src[8:])) != size {
		return nil, malformed("plan of # bytes cannot hold # proposals, # nodes and # victims", len(src), int(proposals), int(listed), int(victims))
	}
	if got := le.Uint64(src[24:]); got != cycle {
		return nil, malformed("plan answers cycle #, this is cycle #", int(got), int(cycle))
	}
	p := &Plan{Cycle: cycle, Proposals: make([]Proposal, proposals), Nodes: make([]uint32, listed)}
	if err := p.decodeSections(src[fixed:]); err != nil {
		return nil, err
	}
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
	for i := range p.Proposals {
		r := src[PlanHeaderSize+RecordSize*i:]
		p.Proposals[i] = Proposal{
			Kind: ProposalKind(r[0]), Reason: SkipReason(r[1]), Job: le.Uint32(r[4:]),
			FirstNode: le.Uint32(r[8:]), NodeCount: le.Uint32(r[12:]), At: int64(le.Uint64(r[16:])),
			FirstVictim: le.Uint32(r[24:]), VictimCount: le.Uint32(r[28:]),
		}
		if text := le.Uint16(r[2:]); hasSections && text != 0 {
			if p.Proposals[i].Text = text; int(text) > len(p.Reasons) {
				return nil, malformed("proposal # names reason # of #", i, int(text), len(p.Reasons))
			}
		}
		if err := p.Proposals[i].check(i, jobs, listed, victims); err != nil {
			return nil, err
		}
	}
	return p, nil
}

func (r Proposal) check(i, jobs int, listed, victims uint64) error {
	switch {
	case r.Kind < Start || r.Kind > Skip:
		return malformed("proposal # has the unknown kind #", i, int(r.Kind))
	case uint64(r.Job) >= uint64(jobs):
		return malformed("proposal # names job # of #", i, int(r.Job), jobs)
	case uint64(r.FirstNode)+uint64(r.NodeCount) > listed:
		return malformed("proposal # names nodes outside its plan", i)
	case uint64(r.FirstVictim)+uint64(r.VictimCount) > victims:
		return malformed("proposal # names victims outside its plan", i)
	case r.Kind == Preempt && r.VictimCount == 0:
		return malformed("proposal # has nobody make way for job #", i, int(r.Job))
	case (r.Kind == Start || r.Kind == Preempt) && r.NodeCount == 0:
		return malformed("proposal # starts job # on no node", i, int(r.Job))
	}
	return nil
}
