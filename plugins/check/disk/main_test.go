package main

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestDiskSaysWhichFileSystemIsUnfit(t *testing.T) {
	roomy := abi.Filesystem{Path: "/", SizeMiB: 1000, FreeMiB: 50, Inodes: 100, InodesFree: 5}
	for _, test := range []struct {
		config  string
		mounted []abi.Filesystem
		unfit   string
	}{
		{`{}`, nil, ""},
		{`{}`, []abi.Filesystem{roomy}, ""},
		{`{}`, []abi.Filesystem{roomy, {Path: "/tmp", SizeMiB: 1000, FreeMiB: 49}}, "/tmp has 4 % of its space free, the minimum is 5 %"},
		{`{}`, []abi.Filesystem{{Path: "/tmp", SizeMiB: 10, FreeMiB: 10, Inodes: 100, InodesFree: 1}}, "/tmp has 1 % of its inodes free, the minimum is 5 %"},
		{`{}`, []abi.Filesystem{{Path: "/snap", SizeMiB: 10, ReadOnly: true}}, ""},
		{`{"min_free_percent":0}`, []abi.Filesystem{{Path: "/tmp", SizeMiB: 10}}, ""},
		{`{}`, []abi.Filesystem{{Path: "/home", Silent: true}}, "/home is not responding"},
		{`{"paths":["/scratch"]}`, []abi.Filesystem{roomy}, "/scratch is not mounted"},
		{`{"paths":["/"]}`, []abi.Filesystem{roomy, {Path: "/tmp", SizeMiB: 10}}, ""},
		{`{"paths":["/data"]}`, []abi.Filesystem{{Path: "/data", SizeMiB: 10, FreeMiB: 10, ReadOnly: true}}, "/data is mounted read-only"},
	} {
		got := sdktest.Judge(t, check, test.config, abi.CheckRequest{Facts: abi.Facts{Filesystems: test.mounted}})
		isClosed := test.unfit != "" && !strings.Contains(test.unfit, "mounted")
		if got.Reason != test.unfit || got.Closed != isClosed {
			t.Errorf("%s %+v: %+v, want %q", test.config, test.mounted, got, test.unfit)
		}
	}
}

func TestMountsOfTheSystemAndOfUsersAreWatchedOnlyByName(t *testing.T) {
	facts := abi.Facts{OtherFilesystems: []abi.Filesystem{{Path: "/dev/shm", SizeMiB: 10}}}
	for config, want := range map[string]string{
		`{}`:                      "",
		`{"paths":["/dev/shm/"]}`: "/dev/shm has 0 % of its space free, the minimum is 5 %",
	} {
		if got := sdktest.Judge(t, check, config, abi.CheckRequest{Facts: facts}); got.Reason != want {
			t.Errorf("%s: %+v", config, got)
		}
	}
}
