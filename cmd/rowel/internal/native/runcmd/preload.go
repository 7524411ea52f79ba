package runcmd

import (
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/wire"
)

// Preload builds the codecs of message types in the background. Protobuf builds each at its first use, which adds up
// to a tenth of a short srun, while srun spends much of its time waiting.
func Preload(messages ...proto.Message) {
	go func() {
		for _, m := range messages {
			proto.Size(m)
		}
	}()
}

// preloadStep lists the messages of a step on this node, in the order of their use.
func preloadStep() {
	Preload(&wire.StepMessage{}, &wire.StepBody{}, &wire.StepRequest{}, &wire.StepShape{}, &wire.StepGrant{},
		&wire.StepContext{}, &wire.StepNode{}, &wire.StepShare{}, &wire.TaskOptions{}, &wire.TaskBinding{}, &wire.Share{},
		&wire.StepProgress{}, &wire.StepResult{}, &wire.StepUsage{})
}

// preloadJob lists the messages of a job that is submitted and awaited, in the order of their use.
func preloadJob() {
	Preload(&wire.SubmitRequest{}, &wire.Submission{}, &wire.JobSpec{}, &wire.Payload{}, &wire.SubmitResponse{},
		&wire.LogsRequest{}, &wire.JobRef{}, &wire.WaitRequest{}, &wire.WaitResponse{}, &wire.Job{}, &wire.Placement{})
}
