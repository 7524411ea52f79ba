package delta

import "fmt"

// Record is a text in a stream.
type Record struct {
	Base   uint64 // counts the stream's shared records from 1; 0: Data is the content
	Data   []byte // the delta; empty with a base: the content is the base's
	Shared bool   // later records may name it as their base
}

// Encoder turns texts into records. The records depend only on the owners and contents of the texts and on their
// order, not on how the texts are stored. It keeps no copy of them. The zero value is ready.
type Encoder struct {
	chooser  chooser
	expander streamExpander
	whole    []byte  // scratch
	bases    []*base // keeps the chooser's index independent of garbage collection
}

// Encode returns the next record. Its Data is valid until the next call.
func (e *Encoder) Encode(owner Owner, text Text) Record {
	content := e.content(text)
	chosen := e.chooser.choose(owner, content)
	record := Record{Data: chosen.data, Shared: chosen.shared}
	if chosen.base != nil {
		record.Base = chosen.base.number
	}
	if chosen.shared {
		b := e.chooser.add(owner, text, len(content), &chosen)
		e.bases = append(e.bases, b)
		b.number = uint64(len(e.bases))
	}
	return record
}

func (e *Encoder) content(text Text) []byte {
	if text.base == nil {
		e.whole = append(e.whole[:0], text.data...)
		return e.whole
	}
	content, err := e.expander.patched(text.base, []byte(text.data))
	mustPatch(err)
	return content
}

// Decoder turns an Encoder's records into texts that share memory as the records do. The zero value is ready.
type Decoder struct {
	expander streamExpander
	bases    []*base
}

// Decode returns the text of the next record, and its content, which is valid until the next call.
func (d *Decoder) Decode(r Record) (Text, []byte, error) {
	if r.Base > uint64(len(d.bases)) {
		return Text{}, nil, fmt.Errorf("a delta names base %d, but only %d precede it", r.Base, len(d.bases))
	}
	text, content := Whole(r.Data), r.Data
	if r.Base > 0 {
		text.base = d.bases[r.Base-1]
		var err error
		if content, err = d.expander.patched(text.base, r.Data); err != nil {
			return Text{}, nil, err
		}
	}
	if r.Shared {
		b := newBase(text, text.base, len(content))
		if b.depth > maxDepth {
			return Text{}, nil, fmt.Errorf("more than %d deltas are chained", maxDepth)
		}
		d.bases = append(d.bases, b)
		text = Text{base: b}
	}
	return text, content, nil
}
