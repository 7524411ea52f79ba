package abi

import "encoding/binary"

// From minor version 3, a plan may end with sections: {kind u32, size u32, that many bytes}, without padding.
const (
	sectionsMinor     = 3
	sectionHeaderSize = 8

	sectionReason = 1 // the next element of Plan.Reasons
	sectionShares = 2 // from minor version 4: the next elements of Plan.Shares, each {tasks u32, gres u32}
	sectionGPUs   = 3 // from minor version 5: elements of Plan.GPUs, each {index u32, device u32}
	sectionOrder  = 4 // from minor version 5: one of Plan.VictimOrders, as {job u32, holders u32...}
	sectionQueue  = 5 // from minor version 6: Plan.Order, each {job u32}
	pairSize      = 8
)

// The limits of a plan's pending reasons.
const (
	MaxReasons    = 1<<16 - 1
	MaxReasonSize = 256 // bytes
)

// wordSections calls emit with the sections that consist of u32 values.
func (p *Plan) wordSections(emit func(kind uint32, words []uint32)) {
	var shares, gpus []uint32
	for _, share := range p.Shares {
		shares = append(shares, share.Tasks, share.Gres)
	}
	for i, device := range p.GPUs {
		if device != AnyGPU {
			gpus = append(gpus, uint32(i), device)
		}
	}
	if shares != nil {
		emit(sectionShares, shares)
	}
	if gpus != nil {
		emit(sectionGPUs, gpus)
	}
	for _, order := range p.VictimOrders {
		emit(sectionOrder, append([]uint32{order.Job}, order.Holders...))
	}
	if p.Ordered {
		emit(sectionQueue, p.Order)
	}
}

func (p *Plan) sectionsSize() (size int) {
	for _, reason := range p.Reasons {
		size += sectionHeaderSize + len(reason)
	}
	p.wordSections(func(_ uint32, words []uint32) { size += sectionHeaderSize + 4*len(words) })
	return size
}

func (p *Plan) encodeSections(dst []byte) {
	le := binary.LittleEndian
	dst = dst[:0]
	for _, reason := range p.Reasons {
		dst = append(le.AppendUint32(le.AppendUint32(dst, sectionReason), uint32(len(reason))), reason...)
	}
	p.wordSections(func(kind uint32, words []uint32) {
		dst = le.AppendUint32(le.AppendUint32(dst, kind), uint32(4*len(words)))
		for _, word := range words {
			dst = le.AppendUint32(dst, word)
		}
	})
}

// decodeSections requires that Nodes is decoded.
func (p *Plan) decodeSections(src []byte, picture *Picture) (err error) {
	le := binary.LittleEndian
	for len(src) > 0 && err == nil {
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
			if len(body)%pairSize != 0 || len(p.Shares)+len(body)/pairSize > len(p.Nodes) {
				return malformed("plan has # bytes of shares for # nodes", len(body), len(p.Nodes))
			}
			for at := 0; at < len(body); at += pairSize {
				p.Shares = append(p.Shares, Share{le.Uint32(body[at:]), le.Uint32(body[at+4:])})
			}
		case sectionGPUs:
			err = p.decodeGPUs(body, &picture.Devices)
		case sectionOrder:
			err = p.decodeVictimOrder(body, picture)
		case sectionQueue:
			p.Ordered, p.Order = true, wordsOf(body)
			if len(body) != 4*len(p.Order) || len(p.Order) > picture.Jobs.Len() || beyond(p.Order, picture.Jobs.Len()) >= 0 {
				return malformed("plan's order of # bytes is not a list of the # job rows", len(body), picture.Jobs.Len())
			}
		default:
			return malformed("plan has a section of the unknown kind #", int(kind))
		}
		src = src[sectionHeaderSize+len(body):]
	}
	return err
}

func (p *Plan) decodeGPUs(body []byte, devices *DeviceColumns) error {
	if len(body)%pairSize != 0 {
		return malformed("plan has # bytes of GPUs, which is not a multiple of 8", len(body))
	}
	for ; len(body) > 0; body = body[pairSize:] {
		i, row := binary.LittleEndian.Uint32(body), binary.LittleEndian.Uint32(body[4:])
		if i >= uint32(len(p.Nodes)) || row >= uint32(devices.Len()) || devices.Node[row] != p.Nodes[i] {
			return malformed("plan names GPU #, which is not on element # of its node list", int(row), int(i))
		}
		p.SetGPU(i, row)
	}
	return nil
}

func wordsOf(body []byte) (words []uint32) {
	for ; len(body) >= 4; body = body[4:] {
		words = append(words, binary.LittleEndian.Uint32(body))
	}
	return words
}

func (p *Plan) decodeVictimOrder(body []byte, picture *Picture) error {
	rows := wordsOf(body)
	if len(body) != 4*len(rows) || len(rows) == 0 || len(p.VictimOrders) == len(picture.Reclaims.Job) ||
		rows[0] >= uint32(picture.Jobs.Len()) || beyond(rows[1:], picture.Running.Len()) >= 0 {
		return malformed("victim order # has a row out of range, or fewer jobs lack licenses", len(p.VictimOrders))
	}
	p.VictimOrders = append(p.VictimOrders, VictimOrder{rows[0], rows[1:]})
	return nil
}
