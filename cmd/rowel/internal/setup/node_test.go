package setup

import (
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

const testFstab = `# server:/old /old nfs defaults 0 0
UUID=1 / ext4 defaults 0 1
server:/home  /home/  nfs4  hard,nofail 0 0
10.0.0.1@tcp:/fs /lustre-1 lustre
/dev/iscsi /my\040data xfs _netdev 0 0
/dev/iscsi2 none swap _netdev 0 0
server:/root / nfs defaults 0 0
server:/tape /tape nfs noauto 0 0
server:/apps /apps nfs x-systemd.automount 0 0
`

func rootWith(files map[string]string) fstest.MapFS {
	root := fstest.MapFS{}
	for name, text := range files {
		root[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return root
}

func TestNodeWarnsOfNetworkMountsThatTheAgentDoesNotRequire(t *testing.T) {
	for want, agent := range map[string]UnitProperties{
		`/home /lustre-1 "/my data"`: {"RequiresMountsFor": []string{"/run/rowel", "/homes"}, "Wants": []string{"home.mount"}},
		`/lustre-1 "/my data"`:       {"RequiresMountsFor": []string{"/home/ada"}},
		`/home`:                      {"Requires": []string{`lustre\x2d1.mount`}, "BindsTo": []string{`my\x20data.mount`}},
		``:                           {"RequiresMountsFor": []string{"/home", "/lustre-1", "/my data"}},
	} {
		root := rootWith(map[string]string{"etc/fstab": testFstab})
		warnings := strings.Join(nodeWarnings(root, map[string]UnitProperties{agentUnit: agent}), "\n")
		if _, got, _ := strings.Cut(warnings, "RequiresMountsFor="); got != want {
			t.Errorf("%v: the remedy names %q, want %q", agent, got, want)
		}
	}
}

func TestNodeWarnsOfRemoveIPC(t *testing.T) {
	const (
		on, off        = "[Login]\nRemoveIPC=yes\n", "[Login]\n RemoveIPC = No \r\n"
		main           = "etc/systemd/logind.conf"
		local, vendors = "etc/systemd/logind.conf.d/", "usr/lib/systemd/logind.conf.d/"
	)
	type files = map[string]string
	for _, test := range []struct {
		name  string
		files files
		warns bool
	}{
		{"the default", nil, true},
		{"turned off", files{main: off}, false},
		{"a comment", files{main: "[Login]\n#RemoveIPC=no\n"}, true},
		{"another section", files{main: "[Login]\n[Sleep]\nRemoveIPC=no\n"}, true},
		{"an invalid value", files{main: off + "RemoveIPC=maybe\n"}, false},
		{"a drop-in overrides the main file", files{main: off, vendors + "a.conf": on}, true},
		{"the last name wins", files{local + "a.conf": on, vendors + "b.conf": off}, false},
		{"a masked drop-in", files{local + "a.conf": "", vendors + "a.conf": off}, true},
		{"no drop-ins", files{local + "a.conf.old": off, local + ".a.conf": off}, true},
		{"a hidden main file", files{main: "", "usr/lib/systemd/logind.conf": off}, true},
	} {
		warnings := nodeWarnings(rootWith(test.files), map[string]UnitProperties{logindUnit: {"LoadState": "loaded"}})
		if got := slices.Contains(warnings, removeIPCWarning); got != test.warns {
			t.Errorf("%s: warns %t, want %t", test.name, got, test.warns)
		}
	}
	if warnings := nodeWarnings(rootWith(nil), map[string]UnitProperties{logindUnit: {"LoadState": "masked"}}); warnings != nil {
		t.Errorf("without logind: %q", warnings)
	}
}

func FuzzNetworkMounts(f *testing.F) {
	f.Add(testFstab)
	f.Fuzz(func(t *testing.T, fstab string) {
		dirs := networkMounts(fstab)
		for _, dir := range dirs {
			if !path.IsAbs(dir) || dir != path.Clean(dir) || strings.Contains(quoteForUnit(dir), "\n") {
				t.Errorf("invalid mount point %q", dir)
			}
			if !requiresMount(UnitProperties{"RequiresMountsFor": dirs}, dir) {
				t.Errorf("the remedy does not cover %q", dir)
			}
		}
	})
}

func FuzzParseRemoveIPC(f *testing.F) {
	f.Add("[Login]\n#RemoveIPC=no\nRemoveIPC = on\n[Other]\nRemoveIPC")
	f.Fuzz(func(t *testing.T, text string) {
		if removes, isSet := parseRemoveIPC(text); removes && !isSet {
			t.Error("a value that is not set")
		}
		if removes, isSet := parseRemoveIPC(text + "\n[Login]\nRemoveIPC=no"); removes || !isSet {
			t.Error("the last line does not win")
		}
	})
}
