package abi

import "encoding/binary"

// From minor version 3, a plan may end with sections: {kind u32, size u32, that many bytes}, without padding.
const (
	sectionsMinor     = 3
	sectionHeaderSize = 8

	sectionReason = 1 // the next element of Plan.Reasons
	sectionShares = 2 // from minor version 4: the next elements of Plan.Shares, each {tasks u32, gres u32}
	shareSize     = 8
)

// The limits of a plan's pending reasons.
const (
	MaxReasons    = 1<<16 - 1
	MaxReasonSize = 256 // bytes
)

func (p *Plan) sectionsSize() (size int) {
	for _, reason := range p.Reasons {
		size += sectionHeaderSize + len(reason)
	}
	if len(p.Shares) > 0 {
		size += sectionHeaderSize + shareSize*len(p.Shares)
	}
	return size
}

func (p *Plan) encodeSections(dst []byte) {
	for _, reason := range p.Reasons {
		binary.LittleEndian.PutUint32(dst, sectionReason)
		binary.LittleEndian.PutUint32(dst[4:], uint32(len(reason)))
		dst = dst[sectionHeaderSize+copy(dst[sectionHeaderSize:], reason):]
	}
	if len(p.Shares) > 0 {
		binary.LittleEndian.PutUint32(dst, sectionShares)
		binary.LittleEndian.PutUint32(dst[4:], uint32(shareSize*len(p.Shares)))
	}
	for i, share := range p.Shares {
		binary.LittleEndian.PutUint64(dst[sectionHeaderSize+shareSize*i:], uint64(share.Gres)<<32|uint64(share.Tasks))
	}
}

func (p *Plan) decodeSections(src []byte) error {
	le := binary.LittleEndian
	for len(src) > 0 {
		if len(src) < sectionHeaderSize || uint64(le.Uint32(src[4:])) > uint64(len(src)-sectionHeaderSize) {
			return malformed("plan ends with an incomplete section of # bytes", len(src))
		}
		kind, body := le.Uint32(src), src[sectionHeaderSize:][:le.Uint32(src[4:])]
		switch kind {
		case sectionReason:
			if len(body) > MaxReasonSize || len(p.Reasons) == MaxReasons {
				return malformed("plan exceeds # reasons or # bytes in one", MaxReasons, MaxReasonSize)
			}
			p.Reasons = append(p.Reasons, string(body))
		case sectionShares:
			if len(body)%shareSize != 0 || len(p.Shares)+len(body)/shareSize > len(p.Nodes) {
				return malformed("plan has # bytes of shares for # nodes", len(body), len(p.Nodes))
			}
			for at := 0; at < len(body); at += shareSize {
				p.Shares = append(p.Shares, Share{le.Uint32(body[at:]), le.Uint32(body[at+4:])})
			}
		default:
			return malformed("plan has a section of the unknown kind #", int(kind))
		}
		src = src[sectionHeaderSize+len(body):]
	}
	return nil
}
