package wire

import (
	_ "embed" // the list of what was released
	"fmt"
	"strings"
	"sync"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/rowelhq/rowel/core"
)

// FeatureLevel says which commands this version knows. The first release had level 1. Each
// release that adds anything to commands or to the specification freezes the list of what they can hold as
// levels/LEVEL.txt (go test ./core/wire -freeze), in place of the last. The next addition raises the level.
const FeatureLevel = 10

//go:embed levels/9.txt
var releasedNames string

// released is the schema of the last release, the only one beside which this version serves.
var released = sync.OnceValue(func() *schema { return parseSchema(releasedNames) })

// dispensable fields only add to what a command does. A cluster with controllers that do not know
// them does without.
var dispensable = map[protoreflect.FullName]bool{
	"rowel.v1.Payload.groups": true, // the job gets the groups that its node finds

	"rowel.v1.JobSelection.candidates": true, // without these two, the references count as the user's
	"rowel.v1.CancelJobs.candidates":   true,
}

// EncodeCommandFor is EncodeCommand for a cluster at a feature level. A command that takes a
// higher one is refused as a Conflict.
func EncodeCommandFor(command core.Command, level uint32) ([]byte, error) {
	message, err := fromCommand(command)
	if err != nil {
		return nil, err
	}
	omitRepeatedVariables(message.GetSubmitJobs())
	for _, wait := range message.GetApplyPlan().GetWaits() {
		if wait.GetCoded() != nil {
			wait.Message = ""
		}
	}
	if level < FeatureLevel {
		if err := reduce(message.ProtoReflect(), released()); err != nil {
			return nil, err
		}
	}
	return encode(command, message)
}

// reduce clears what is dispensable and not known, and refuses what is not dispensable.
func reduce(m protoreflect.Message, known *schema) (err error) {
	m.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		switch {
		case known.names[string(field.FullName())]:
			err = reduceValue(field, value, known)
		case dispensable[field.FullName()]:
			m.Clear(field)
		default:
			err = notKnown(string(field.FullName()))
		}
		return err == nil
	})
	return err
}

func reduceValue(field protoreflect.FieldDescriptor, value protoreflect.Value, known *schema) (err error) {
	name := string(field.FullName())
	one := func(value protoreflect.Value) error {
		if enum := field.Enum(); enum != nil {
			if number := enum.Values().ByNumber(value.Enum()); number != nil && !known.names[string(number.FullName())] {
				return notKnown(string(number.FullName()))
			}
			return nil
		}
		if field.Message() != nil {
			return reduce(value.Message(), known)
		}
		if !known.allows(name, value.String()) {
			return valueNotKnown(name, value.String())
		}
		return nil
	}
	switch {
	case name == "rowel.v1.ReplaceSpec.spec", name == "rowel.v1.SpecEdit.blocks":
		err = known.checkSpec(value.Bytes())
	case field.IsMap(): // no map of ours holds messages
	case field.Message() == nil && field.Enum() == nil && known.values[name] == nil:
	case field.IsList():
		for i := 0; i < value.List().Len() && err == nil; i++ {
			err = one(value.List().Get(i))
		}
	default:
		err = one(value)
	}
	return err
}

func valueNotKnown(name, value string) error { return notKnown(fmt.Sprintf("%s = %.80q", name, value)) }

func notKnown(name string) error {
	return core.Refuse(core.Conflict, "feature_level_too_low", strings.TrimPrefix(name, "rowel.v1."))
}
