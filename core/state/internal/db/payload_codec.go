package db

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/delta"
	"github.com/rowelhq/rowel/core/wire"
)

// A payload is stored as the protobuf encodings of wire.Payload's fields, in the order of their numbers. Together they
// are the message's encoding, whose hash is part of the digest.
const (
	scriptField = iota
	argvField
	environmentField
	groupsField // a snapshot has it only if it is not empty
	payloadFields
)

func fieldTag(field int) byte {
	return byte(protowire.EncodeTag(protowire.Number(field+1), protowire.BytesType))
}

// PayloadCodec makes stored payloads. It is not safe for concurrent use.
type PayloadCodec struct {
	packer  *delta.Packer // nil: payloads share nothing
	decoder delta.Decoder // of the snapshot that is being read

	checkers [payloadFields]fieldChecker

	Hasher  payloadHasher
	encoded []byte                    // scratch
	fields  [payloadFields]delta.Text // of the last payload
}

// NewPayloadCodec returns a codec whose payloads share memory.
func NewPayloadCodec() *PayloadCodec { return &PayloadCodec{packer: new(delta.Packer)} }

// Pack sets the content of stored.
func (c *PayloadCodec) Pack(stored *StoredPayload, owner delta.Owner, p *core.Payload) {
	encoded := c.encoded[:0]
	for field, values := range [payloadFields][]string{argvField: p.Argv, environmentField: p.Environment} {
		start, tag := len(encoded), fieldTag(field)
		if field == scriptField && len(p.Script) > 0 {
			encoded = protowire.AppendBytes(append(encoded, tag), p.Script)
		}
		if field == groupsField && len(p.Groups) > 0 {
			encoded = appendGroups(append(encoded, tag), p.Groups)
		}
		for _, value := range values {
			encoded = protowire.AppendString(append(encoded, tag), value)
		}
		owner.Kind = uint8(field)
		stored.fields[field] = c.share(field, c.packer.Pack(owner, encoded[start:]))
	}
	stored.bytes, stored.Hash, c.encoded = uint32(p.Size()), c.Hasher.sum(encoded), encoded
}

// appendGroups appends the value of a packed repeated field.
func appendGroups(encoded []byte, groups []uint32) []byte {
	size := 0
	for _, gid := range groups {
		size += protowire.SizeVarint(uint64(gid))
	}
	encoded = protowire.AppendVarint(encoded, uint64(size))
	for _, gid := range groups {
		encoded = protowire.AppendVarint(encoded, uint64(gid))
	}
	return encoded
}

// groupsIn returns the GIDs in the value of a packed repeated field, up to the first malformed one.
func groupsIn(packed []byte) (groups []uint32) {
	for len(packed) > 0 {
		gid, n := protowire.ConsumeVarint(packed)
		if n < 0 {
			break
		}
		groups, packed = append(groups, uint32(gid)), packed[n:]
	}
	return groups
}

// share returns the last payload's field if it equals text. Texts that are too short for deltas share memory only so.
func (c *PayloadCodec) share(field int, text delta.Text) delta.Text {
	if text != c.fields[field] {
		c.fields[field] = text
	}
	return c.fields[field]
}

// Read sets the content of stored from a snapshot's record of any version.
func (c *PayloadCodec) Read(stored *StoredPayload, m *wire.StoredPayload, jobs jobTable) error {
	if len(m.GetFields()) == 0 {
		c.Pack(stored, jobs.PayloadOwner(stored.Job), wire.ToPayload(m.GetPayload()))
		return nil
	}
	if n := len(m.GetFields()); n < groupsField || n > payloadFields || m.GetPayload() != nil {
		return fmt.Errorf("it must have either a whole payload or %d fields", groupsField)
	}
	encoded := c.encoded[:0]
	for field, record := range m.GetFields() {
		text, content, err := c.decoder.Decode(delta.Record{Base: record.GetBase(), Data: record.GetData(), Shared: record.GetShared()})
		if err != nil {
			return err
		}
		size, err := c.checkers[field].check(field, content)
		if err != nil {
			return err
		}
		stored.fields[field], encoded = c.share(field, text), append(encoded, content...)
		stored.bytes += uint32(size)
	}
	stored.Hash, c.encoded = c.Hasher.sum(encoded), encoded
	return nil
}

// Unpack returns a copy of the content.
func (p *StoredPayload) Unpack() *core.Payload {
	payload := &core.Payload{Argv: fieldValues(p.fields[argvField]), Environment: fieldValues(p.fields[environmentField])}
	if script := fieldValues(p.fields[scriptField]); script != nil {
		payload.Script = []byte(script[0])
	}
	if packed := fieldValues(p.fields[groupsField]); packed != nil {
		payload.Groups = groupsIn([]byte(packed[0]))
	}
	return payload
}

func fieldValues(text delta.Text) (values []string) {
	for encoded := text.String(); encoded != ""; {
		size, n := protowire.ConsumeVarint([]byte(encoded[1:min(len(encoded), 11)]))
		end := 1 + n + int(size)
		values, encoded = append(values, encoded[1+n:end]), encoded[end:]
	}
	return values
}

// PayloadWriter makes the snapshot records of payloads, from version 8. It computes the deltas again, because those
// in memory depend on history.
type PayloadWriter struct {
	encoder delta.Encoder
	record  *wire.SnapshotRecord // reused
}

// Message returns the next record, which is valid until the next call.
func (w *PayloadWriter) Message(p *StoredPayload, owner delta.Owner) *wire.SnapshotRecord {
	if w.record == nil {
		fields := [payloadFields]*wire.StoredText{{}, {}, {}, {}}
		w.record = &wire.SnapshotRecord{Kind: &wire.SnapshotRecord_Payload{Payload: &wire.StoredPayload{Fields: fields[:]}}}
	}
	m := w.record.GetPayload()
	m.Job, m.Unfinished, m.RetiredUnixNano = uint64(p.Job), p.Unfinished, p.Retired
	m.Fields = m.Fields[:payloadFields]
	if p.fields[groupsField] == (delta.Text{}) {
		m.Fields = m.Fields[:groupsField]
	}
	for field, out := range m.Fields {
		owner.Kind = uint8(field)
		record := w.encoder.Encode(owner, p.fields[field])
		out.Base, out.Data, out.Shared = record.Base, append(out.Data[:0], record.Data...), record.Shared
	}
	return w.record
}
