package wire

import (
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// ValidText replaces the bytes of text that are not UTF-8, which protobuf refuses to encode.
func ValidText(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }

// RepairText applies ValidText to every string in a message, in place. It is for messages whose
// strings are read by people; a path or argument that is not UTF-8 must be refused instead.
func RepairText(message proto.Message) { repairMessage(message.ProtoReflect()) }

func repairMessage(m protoreflect.Message) {
	m.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		switch {
		case field.IsMap():
			repairMap(value.Map())
		case field.IsList():
			for i := range value.List().Len() {
				if item, replaced := repairValue(value.List().Get(i)); replaced {
					value.List().Set(i, item)
				}
			}
		default:
			if value, replaced := repairValue(value); replaced {
				m.Set(field, value)
			}
		}
		return true
	})
}

func repairMap(entries protoreflect.Map) {
	var keys []protoreflect.MapKey
	for key := range entries.Range {
		keys = append(keys, key)
	}
	for _, key := range keys {
		name, renamed := repairValue(key.Value())
		if value, replaced := repairValue(entries.Get(key)); renamed || replaced {
			entries.Clear(key)
			entries.Set(name.MapKey(), value)
		}
	}
}

func repairValue(value protoreflect.Value) (repaired protoreflect.Value, replaced bool) {
	switch v := value.Interface().(type) {
	case string:
		if !utf8.ValidString(v) {
			return protoreflect.ValueOfString(ValidText(v)), true
		}
	case protoreflect.Message:
		repairMessage(v)
	}
	return value, false
}
