//go:build install

package install

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// packageRoot is a directory in which the package's scripts run, with stand-ins for the programs that change a machine.
type packageRoot struct {
	*testing.T
	dir string
}

// newPackageRoot creates paths: with a final slash a directory, with a final @ a symbolic link, and otherwise a file.
func newPackageRoot(t *testing.T, paths ...string) packageRoot {
	r := packageRoot{t, t.TempDir()}
	for _, program := range []string{"getent", "useradd", "usermod", "systemctl"} {
		r.write("stubs/"+program, "#!/bin/sh\n")
	}
	r.parser("exit 127")
	for _, path := range paths {
		must(t, os.MkdirAll(filepath.Dir(r.dir+"/"+path), 0o755))
		if link, isLink := strings.CutSuffix(path, "@"); isLink {
			must(t, os.Symlink("target", r.dir+"/"+link))
		} else if !strings.HasSuffix(path, "/") {
			r.write(path, "")
		}
	}
	return r
}

func (r packageRoot) write(path, text string) {
	must(r.T, os.MkdirAll(filepath.Dir(r.dir+"/"+path), 0o755))
	must(r.T, os.WriteFile(r.dir+"/"+path, []byte(text), 0o755))
}

// read returns "missing" for a file that does not exist.
func (r packageRoot) read(path string) string {
	text, err := os.ReadFile(r.dir + "/" + path)
	if err != nil {
		return "missing"
	}
	return string(text)
}

// parser sets the script of apparmor_parser. The file "calls" gets its first options.
func (r packageRoot) parser(script string) {
	r.write("stubs/apparmor_parser", "#!/bin/sh\necho $1 >>$DPKG_ROOT/calls\n"+script+"\n")
}

func (r packageRoot) run(script, argument string) {
	r.Helper()
	command := exec.Command("sh", "../../deploy/package/"+script, argument)
	command.Env = []string{"DPKG_ROOT=" + r.dir, "PATH=" + r.dir + "/stubs:/usr/bin:/bin"}
	if output, err := command.CombinedOutput(); err != nil {
		r.Fatalf("%s %s: %v\n%s", script, argument, err, output)
	}
}

func TestUpgradeKeepsTheCgroupPath(t *testing.T) {
	const (
		marker    = "etc/rowel/root-cgroup"
		program   = "usr/bin/rowel"
		unit      = "usr/lib/systemd/system/rowel-jobs.service"
		enabled   = "etc/systemd/system/multi-user.target.wants/rowel-agent.service@"
		root      = "sys/fs/cgroup/rowel/"
		delegated = "sys/fs/cgroup/system.slice/rowel-jobs.service/rowel/"
	)
	for name, test := range map[string]struct {
		paths []string
		keeps bool
	}{
		"a new node":                      {nil, false},
		"a controller of 0.3.0":           {[]string{program}, false},
		"0.3.0":                           {[]string{program, enabled, root}, true},
		"0.3.0 before its agent has run":  {[]string{program, enabled}, true},
		"0.4.0 with the old unit":         {[]string{program, enabled, unit, root}, true},
		"0.4.0":                           {[]string{program, enabled, unit, delegated}, false},
		"0.4.0 with jobs of 0.3.0":        {[]string{program, enabled, unit, delegated, root}, false},
		"0.4.0 before its agent has run":  {[]string{program, enabled, unit}, false},
		"a later upgrade, after a reboot": {[]string{program, enabled, unit, marker}, true},
	} {
		r := newPackageRoot(t, test.paths...)
		r.run("preinst", "upgrade")
		r.run("postrm", "upgrade")
		if keeps := r.read(marker) != "missing"; keeps != test.keeps {
			t.Errorf("%s: keeps /rowel: %v", name, keeps)
		}
	}
	if !strings.Contains((packageRoot{t, "../.."}).read("deploy/systemd/rowel-jobs.service"), "\nConditionPathExists=!/"+marker+"\n") {
		t.Errorf("rowel-jobs.service ignores /%s", marker)
	}
}

func TestPackageInstallsTheAppArmorProfile(t *testing.T) {
	const profile, kernel = "etc/apparmor.d/rowel", "sys/kernel/security/apparmor/"
	shipped := packageRoot{t, "../.."}.read("deploy/package/apparmor")
	for name, test := range map[string]struct {
		path, parser, before, want string
		loads                      bool
	}{
		"no AppArmor":            {"etc/", "exit 127", "missing", "missing", false},
		"an old parser":          {kernel, "exit 1", "missing", "missing", false},
		"a downgraded parser":    {kernel, "exit 1", shipped, "missing", false},
		"disabled in the kernel": {"etc/", "", "missing", shipped, false},
		"enabled":                {kernel, "", "missing", shipped, true},
		"an older profile":       {kernel, "", shipped + "# old", shipped, true},
		"the load is refused":    {kernel, "test $1 != --replace", "missing", shipped, true},
		"the site's own":         {kernel, "", "own", "own", false},
		"an empty file":          {kernel, "", "", "", false},
	} {
		for _, removal := range []string{"remove", "0"} {
			r := newPackageRoot(t, test.path, "etc/apparmor.d/")
			r.write("usr/share/rowel/apparmor", shipped)
			r.parser(test.parser)
			if test.before != "missing" {
				r.write(profile, test.before)
			}
			r.run("postinst", "configure")
			r.run("postrm", "1") // rpm runs that of the old version last
			if got, calls := r.read(profile), r.read("calls"); got != test.want || strings.Contains(calls, "--replace") != test.loads {
				t.Errorf("%s: the profile is %q after the calls %q", name, got, calls)
			}
			r.run("postrm", removal)
			if got := r.read(profile); got != strings.Replace(test.want, shipped, "missing", 1) {
				t.Errorf("%s: after the removal, the profile is %q", name, got)
			}
		}
	}
}
