package config_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core/config"
)

func TestInvalidMountsAndLinksAreNamed(t *testing.T) {
	for keys, want := range map[string]string{
		`private_dirs = ["tmp"]`:                                "not an absolute path",
		`private_dirs = ["/tmp/.."]`:                            "not an absolute path below /",
		`private_dirs = ["/tmp", "/tmp/"]`:                      "overlap",
		`private_dirs = ["/var/tmp", "/var"]`:                   "overlap",
		`private_dirs = ["/tmp:ro"]`:                            `invalid option "ro"`,
		`private_dirs = ["/dev/shm:size=1GiB"]`:                 "such as size=8g",
		`private_dirs = ["/tmp:size=1g"]`:                       "requires the option tmpfs",
		`private_base_dir = "/scratch"`:                         "no effect without agent.private_dirs",
		`private_base_dir = "scratch"`:                          "not an absolute path",
		"private_dirs = [\"/tmp\"]\nprivate_keep = [\"/tmp2\"]": "is not below",
		`imex_channels = 1`:                                     "must be from 2",
		`gpu_links = ["-1,1"]`:                                  "has 2 numbers, but there are 1 rows",
		`gpu_links = ["-1,1", "-1,1"]`:                          "row of GPU 1",
		`gpu_links = ["-1,NV2", "2,-1"]`:                        `invalid "NV2"`,
	} {
		_, err := config.Parse("agent.hcl", []byte("agent {\n"+keys+"\n}"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}

func FuzzAgentEntries(f *testing.F) {
	f.Add("/tmp/:tmpfs,size=25%,noexec")
	f.Add("-1, 2;2,-1")
	f.Fuzz(func(t *testing.T, text string) {
		dir, err := config.ParsePrivateDir(text)
		if err == nil && (!filepath.IsAbs(dir.Path) || strings.ContainsAny(dir.Size, ",=")) {
			t.Errorf("accepted %+v", dir)
		}
		links, _ := config.ParseGPULinks(strings.Split(text, ";"))
		for i, row := range links {
			if len(row) != len(links) || row[i] != 0 {
				t.Errorf("accepted %v", links)
			}
		}
	})
}
