package litecmds

import (
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/runcmd"
	"github.com/rowelhq/rowel/core/wire"
)

// preload starts to build the codecs of a command's largest messages, while it parses its options and connects.
func preload(name string) {
	switch name {
	case "submit":
		runcmd.Preload(&wire.SubmitRequest{}, &wire.Submission{}, &wire.JobSpec{}, &wire.Payload{}, &wire.SubmitResponse{})
	case "squeue", "scontrol", "queue", "job":
		runcmd.Preload(&wire.JobSpec{}, &wire.Job{}, &wire.Terms{}, &wire.Placement{}, &wire.ListJobsResponse{})
	case "sinfo", "nodes":
		runcmd.Preload(&wire.Node{}, &wire.ListNodesResponse{})
	}
	if name == "sinfo" || name == "scontrol" {
		go func() { _, _ = wire.ToClusterSpec([]byte("{}")) }() // encoding/json inspects the whole type first
	}
}
