package wire

import (
	"fmt"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// UnknownFieldError says that a message in the log or in a snapshot holds something
// that this version of Rowel does not know: it was written by a newer one.
type UnknownFieldError struct {
	Message protoreflect.FullName
	Field   protowire.Number // 0: the message that must choose a kind has none
}

// Error returns the sentence for the operator.
func (e *UnknownFieldError) Error() string {
	if e.Field == 0 {
		return fmt.Sprintf("%s is empty or has only fields that this version does not know", e.Message)
	}
	return fmt.Sprintf("%s has field %d, which this version does not know: run the version that wrote it, or a newer one",
		e.Message, e.Field)
}

// RefuseUnknownFields returns an *UnknownFieldError if message, or any message in it,
// holds a field that this version does not know. Protobuf would drop such a field
// quietly, and this replica would then differ from those that know it.
func RefuseUnknownFields(message proto.Message) error {
	return refuseUnknown(message.ProtoReflect())
}

// UnmarshalKnown is proto.Unmarshal followed by RefuseUnknownFields. Searching for such fields takes as long as
// decoding, so it first checks whether the known ones account for all bytes.
func UnmarshalKnown(data []byte, message proto.Message) error {
	if (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(data, message) == nil && proto.Size(message) == len(data) {
		return nil
	}
	if err := proto.Unmarshal(data, message); err != nil {
		return err
	}
	return RefuseUnknownFields(message)
}

func refuseUnknown(m protoreflect.Message) error {
	if unknown := m.GetUnknown(); len(unknown) > 0 {
		number, _, _ := protowire.ConsumeTag(unknown)
		return &UnknownFieldError{Message: m.Descriptor().FullName(), Field: number}
	}
	for _, field := range holdersOf(m.Descriptor()) {
		if oneof := field.ContainingOneof(); oneof != nil {
			field = m.WhichOneof(oneof)
		}
		if field == nil || field.Message() == nil || !m.Has(field) {
			continue
		}
		if !field.IsList() {
			if err := refuseUnknown(m.Get(field).Message()); err != nil {
				return err
			}
			continue
		}
		list := m.Get(field).List()
		for i := range list.Len() {
			if err := refuseUnknown(list.Get(i).Message()); err != nil {
				return err
			}
		}
	}
	return nil
}

// holders remembers what holdersOf found out.
var holders sync.Map

// holdersOf returns the fields of a kind of message that hold messages, of a oneof only the first. To range
// over all that is set takes more than twice as long, which every command of the log and every call of the API would pay.
func holdersOf(kind protoreflect.MessageDescriptor) []protoreflect.FieldDescriptor {
	if known, ok := holders.Load(kind); ok {
		return known.([]protoreflect.FieldDescriptor)
	}
	var found []protoreflect.FieldDescriptor
	seen := make(map[protoreflect.OneofDescriptor]bool)
	for i := range kind.Fields().Len() {
		field := kind.Fields().Get(i)
		if field.Message() == nil || field.IsMap() { // no map of ours holds messages
			continue
		}
		if oneof := field.ContainingOneof(); oneof != nil {
			if seen[oneof] {
				continue
			}
			seen[oneof] = true
		}
		found = append(found, field)
	}
	holders.Store(kind, found)
	return found
}
