package main

import "github.com/rowelhq/rowel/plugins/internal/kmsg"

// loopDevice matches the messages about an image, which may be a user's.
const loopDevice = "(*loop*)"

// fatalMessages leave out corrected errors, and what a job or a file server can cause: OOM kills, hung tasks and soft
// lockups. They also leave out the firmware's fatal records, which the kernel prints only after the next boot.
var fatalMessages = []kmsg.Rule{
	{
		Fault:    "uncorrected machine check",
		Source:   "mce: ",
		Patterns: []string{"Uncorrected hardware memory error", "Machine Check Exception"},
	},
	{
		Fault:    "uncorrected machine check",
		Source:   "[Hardware Error]: ",
		Patterns: []string{"Uncorrected, software"},
	},
	{
		Fault:    "uncorrected memory error",
		Source:   "EDAC ",
		Patterns: []string{"EDAC MC*: * UE "},
	},
	{
		Fault:    "uncorrected memory error",
		Source:   "Memory failure: ",
		Patterns: []string{"recovery action for"},
	},
	{
		Fault:    "fatal PCIe error",
		Source:   "PCIe Bus Error: ",
		Patterns: []string{"severity=Uncorrect* (Fatal)"},
	},
	{
		Fault:  "network adapter failure",
		Source: "mlx5_core",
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
		Source:   "EXT4-fs (",
		Patterns: []string{"Remounting filesystem read-only", "I/O error while writing superblock"},
		Except:   []string{loopDevice},
	},
	{
		Fault:    "file system failure",
		Source:   "XFS (",
		Patterns: []string{"Shutting down filesystem", "Filesystem has been shut down"},
		Except:   []string{loopDevice, "User initiated"},
	},
	{
		Fault:    "file system failure",
		Source:   "BTRFS ",
		Patterns: []string{"forced readonly"},
		Except:   []string{loopDevice},
	},
	{
		Fault:    "disk failure",
		Source:   "nvme nvme",
		Patterns: []string{"Disabling device after reset failure", "Removing after probe failure"},
	},
	{
		Fault:    "disk failure",
		Source:   " error, dev ",
		Patterns: []string{"I/O error, dev nvme", "critical medium error, dev nvme", "critical medium error, dev sd"},
		Except:   []string{"I/O error, dev nvme*c*n*, sector"}, // one path to a disk, such as nvme0c1n1
	},
	{
		Fault:    "disk failure",
		Source:   "md/raid",
		Patterns: []string{"failing array", "Cannot continue operation"},
	},
	{
		Fault:    "AWS Neuron hardware error",
		Source:   "NEURON_HW_ERR=",
		Patterns: []string{"_UNCORRECTABLE_ERROR", "=DMA_ERROR"},
	},
}
