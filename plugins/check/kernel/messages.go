package main

import "github.com/rowelhq/rowel/plugins/internal/kmsg"

// loopDevice matches the messages about an image, which may be a user's.
const loopDevice = "(*loop*)"

// fatalMessages leave out corrected errors, and what a job or a file server can cause: OOM kills, hung tasks and soft
// lockups. They also leave out the firmware's fatal records, which the kernel prints only after the next boot.
var fatalMessages = []kmsg.Rule{
	{
		Fault:    "uncorrected machine check",
		Starts:   []string{"mce:"},
		Patterns: []string{"Uncorrected hardware memory error", "Machine Check Exception"},
	},
	{
		Fault:    "uncorrected machine check",
		Starts:   []string{"[Hardware Error]:"},
		Patterns: []string{"Uncorrected, software"},
	},
	{
		Fault:    "uncorrected memory error",
		Starts:   []string{"EDAC MC"},
		Patterns: []string{"EDAC MC*: * UE * on ", "EDAC MC*: * UE on * (*:"}, // longer than a program's name can be
	},
	{
		Fault:    "uncorrected memory error",
		Starts:   []string{"Memory failure:"},
		Patterns: []string{"recovery action for"},
	},
	{
		Fault:    "fatal PCIe error",
		Starts:   []string{"* *:*:*.*: PCIe Bus Error:", "* *:*:*.*: AER: PCIe Bus Error:"},
		Patterns: []string{"severity=Uncorrect* (Fatal)"},
	},
	{
		Fault:  "network adapter failure",
		Starts: []string{"mlx5_core"},
		Patterns: []string{
			"health compromised",
			"Fatal error * detected",
			"unrecoverable hardware error",
			"health recovery failed",
			"health recovery flow aborted",
			"timeout. Will cause a leak of a command resource",
		},
		Except: []string{"Fatal error 3 "}, // the function was disabled, as when its virtual functions are removed
		Recovery: []string{
			"health recovery succeeded",
			"health revovery succeded", // as older kernels spell it
			"firmware version: ",       // the driver has started the adapter again
		},
	},
	{
		Fault:    "file system failure",
		Starts:   []string{"EXT4-fs ("},
		Patterns: []string{"Remounting filesystem read-only", "I/O error while writing superblock"},
		Except:   []string{loopDevice},
	},
	{
		Fault:    "file system failure",
		Starts:   []string{"XFS ("},
		Patterns: []string{"Shutting down filesystem", "Filesystem has been shut down"},
		Except:   []string{loopDevice, "User initiated"},
	},
	{
		Fault:    "file system failure",
		Starts:   []string{"BTRFS"},
		Patterns: []string{"forced readonly"},
		Except:   []string{loopDevice},
	},
	{
		Fault:    "disk failure",
		Starts:   []string{"nvme nvme"},
		Patterns: []string{"Disabling device after reset failure", "Removing after probe failure"},
	},
	{
		Fault:    "disk failure",
		Starts:   []string{"I/O error,", "critical medium error,", "blk_update_request:", "print_req_error:"},
		Patterns: []string{"I/O error, dev nvme", "critical medium error, dev nvme", "critical medium error, dev sd"},
		Except:   []string{"I/O error, dev nvme*c*n*, sector"}, // one path to a disk, such as nvme0c1n1
	},
	{
		Fault:    "disk failure",
		Starts:   []string{"md/raid"},
		Patterns: []string{"failing array", "Cannot continue operation"},
	},
	{
		Fault:    "AWS Neuron hardware error",
		Starts:   []string{"neuron", "NEURON_HW_ERR="},
		Patterns: []string{"NEURON_HW_ERR=*_UNCORRECTABLE_ERROR", "NEURON_HW_ERR=DMA_ERROR"},
	},
}
