package wire

import (
	_ "embed" // the lists of what was released
	"fmt"
	"strings"
	"sync"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// FeatureLevel says which commands this version knows. The first release had level 1. Each
// release that adds anything to commands or to the specification freezes the list of what they can hold as
// levels/LEVEL.txt (go test ./core/wire -freeze). The next addition raises the level.
const FeatureLevel = 10

//go:embed levels/1.txt
var level1 string

//go:embed levels/2.txt
var level2 string

//go:embed levels/3.txt
var level3 string

//go:embed levels/4.txt
var level4 string

//go:embed levels/5.txt
var level5 string

//go:embed levels/6.txt
var level6 string

//go:embed levels/7.txt
var level7 string

//go:embed levels/8.txt
var level8 string

//go:embed levels/9.txt
var level9 string

// released has the schema of each level from 1, without the newest level.
var released = sync.OnceValue(func() []*schema {
	var schemas []*schema
	for i, text := range []string{level1, level2, level3, level4, level5, level6, level7, level8, level9} {
		s := parseSchema(text)
		s.level = i + 1
		schemas = append(schemas, s)
	}
	return schemas
})

// dispensable fields only add to what a command does. A cluster with controllers that do not know
// them does without.
var dispensable = map[protoreflect.FullName]bool{
	"rowel.v1.Command.event":     true, // the audit trail begins when all are upgraded
	"rowel.v1.JobReport.usage":   true,
	"rowel.v1.ExternalJob.usage": true, // each system counts only its own jobs

	"rowel.v1.JobSpec.command":      true,
	"rowel.v1.JobSpec.submit_host":  true,
	"rowel.v1.JobSpec.command_line": true,
	"rowel.v1.JobSpec.gpu_binding":  true,
	"rowel.v1.RequeueJobs.finished": true, // only running jobs can be requeued

	"rowel.v1.JobSpec.attached":    true, // the job outlives its client
	"rowel.v1.Terms.tasks_per_gpu": true, // shares are even, and rounded up
	"rowel.v1.Terms.even_shares":   true,
	"rowel.v1.Terms.all_memory":    true, // the job gets the default memory
	"rowel.v1.Terms.node_memory":   true, // likewise

	"rowel.v1.Terms.oversubscribe":    true, // no partition allows it yet
	"rowel.v1.Resources.shards":       true, // they are counted apart from the GPUs
	"rowel.v1.JobChanges.even_shares": true,
	"rowel.v1.JobSpec.omitted":        true, // the job keeps the defaults of its first partition

	"rowel.v1.Usage.system_milliseconds": true, // all CPU time counts as user time
	"rowel.v1.Usage.gpu":                 true, // without these three, GPU usage is not recorded
	"rowel.v1.StepUsage.gpu_memory":      true,
	"rowel.v1.StepUsage.gpu_utilization": true,
	"rowel.v1.StepRecord.shards":         true,

	"rowel.v1.JobReport.faulty_node":     true, // the job is requeued at once, and held at its third start
	"rowel.v1.JobReport.ended_at":        true, // without these three, a job ends when its end is committed
	"rowel.v1.JobReport.ran_nanoseconds": true,
	"rowel.v1.NodeMark.heard_at":         true,

	"rowel.v1.Wait.coded":       true, // without these two, the sentence is stored
	"rowel.v1.AuditEvent.coded": true,

	"rowel.v1.RegisterNode.spooled": true, // a reboot ends all jobs of the node

	"rowel.v1.ResetUsage.partition": true, // only fair-share usage is reset, which has no partitions

	"rowel.v1.WantNodes.jobs": true, // the resume command learns no jobs
	"rowel.v1.Action.split":   true, // a failing run is retried whole
	"rowel.v1.Action.undrain": true, // the node stays drained
	"rowel.v1.Action.signal":  true, // without these three, the action is refused as unknown
	"rowel.v1.Action.scope":   true,
	"rowel.v1.Action.refusal": true,

	"rowel.v1.JobReport.counters":     true, // without these five, disk I/O and energy are not recorded
	"rowel.v1.NodeUsage.counters":     true,
	"rowel.v1.StepUsage.disk_read":    true,
	"rowel.v1.StepUsage.disk_written": true,
	"rowel.v1.StepUsage.energy":       true,

	"rowel.v1.RegisterNode.imex_channels": true, // a job's channel follows from its ID

	"rowel.v1.JobReport.survivors": true, // without these two, the drain lasts until an operator ends it
	"rowel.v1.DrainNode.survivors": true,

	"rowel.v1.StepUsage.min_cpu_microseconds": true, // without these three, MinCPU is not recorded
	"rowel.v1.StepUsage.min_cpu_task":         true,
	"rowel.v1.StepUsage.min_cpu_node":         true,

	"rowel.v1.JobReport.failure":        true, // without these two, the first failure is not recorded
	"rowel.v1.StepRecord.first_failure": true,

	"rowel.v1.Payload.groups": true, // the job gets the groups that its node finds

	"rowel.v1.JobSelection.candidates": true, // without these two, the references count as the user's
	"rowel.v1.CancelJobs.candidates":   true,

	"rowel.v1.NodeFault.closed": true, // every fault counts as a broken node

	"rowel.v1.Token.acts_for": true, // the token has the rights that its user had in 0.4.0

	"rowel.v1.ApplyPlan.promises": true, // each leader makes its own
	"rowel.v1.ApplyPlan.state":    true, // the policy of plugins.policy, which needs no install, runs without state
	"rowel.v1.Start.gpus":         true, // shards go to the fullest GPU
}

// EncodeCommandFor is EncodeCommand for a cluster at a feature level. A command that takes a
// higher one is refused as a Conflict.
func EncodeCommandFor(command core.Command, level uint32) ([]byte, error) {
	message, err := fromCommand(command)
	if err != nil {
		return nil, err
	}
	if level >= feature.RepeatedVariables {
		omitRepeatedVariables(message.GetSubmitJobs())
	}
	for _, wait := range message.GetApplyPlan().GetWaits() {
		if level >= feature.Codes && wait.GetCoded() != nil {
			wait.Message = ""
		}
	}
	if level < FeatureLevel {
		if err := reduce(message.ProtoReflect(), released()[max(level, 1)-1]); err != nil {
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
	case name == "rowel.v1.ReplaceSpec.spec" && known.level < feature.LargeSpecs && len(value.Bytes()) > maxSpecBytesBefore5:
		err = notKnown("specifications over 4 MiB")
	case name == "rowel.v1.ReplaceSpec.spec", name == "rowel.v1.SpecEdit.blocks":
		err = known.checkSpec(value.Bytes())
	case name == "rowel.v1.ActivatePlugin.config":
		err = known.checkConfigSize(len(value.String()))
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

// checkConfigSize refuses a plugin configuration that is too large for feature levels below 4.
func (s *schema) checkConfigSize(size int) error {
	if s.level < feature.LargePluginFiles && size > core.MaxPluginConfigBytes {
		return notKnown("plugin files over 64 KiB")
	}
	return nil
}

func valueNotKnown(name, value string) error { return notKnown(fmt.Sprintf("%s = %.80q", name, value)) }

func notKnown(name string) error {
	return core.Refuse(core.Conflict, "feature_level_too_low", strings.TrimPrefix(name, "rowel.v1."))
}
