//go:build install

package release

import (
	"context"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/test/testenv"
)

var packages = flag.String("packages", "", "the directory that make release writes")

const scripts = "../../../deploy/package/"

// rpmArchitectures holds RPM's names by Go's, which are also Debian's.
var rpmArchitectures = map[string]string{"amd64": "x86_64", "arm64": "aarch64"}

// try runs a shell script with arguments, and returns its output.
func try(t *testing.T, script string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", append([]string{"-e", "-o", "pipefail", "-c", script, "-"}, args...)...)
	cmd.WaitDelay = 10 * time.Second
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func sh(t *testing.T, script string, args ...string) string {
	t.Helper()
	out, err := try(t, script, args...)
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", script, args, err, out)
	}
	return out
}

func contains(t *testing.T, text string, wanted ...string) {
	t.Helper()
	for _, part := range wanted {
		if !strings.Contains(text, part) {
			t.Errorf("want %q in:\n%s", part, text)
		}
	}
}

func releaseDir(t *testing.T) string {
	if *packages == "" {
		testenv.Missing(t, "-packages: run make test-release")
	}
	return *packages
}

// filesOf returns the two main packages of an architecture.
func filesOf(t *testing.T, arch string) (deb, rpm string) {
	dir := releaseDir(t)
	return sh(t, `ls "$1"/*_$2.deb`, dir, arch), sh(t, `ls "$1"/*.$2.rpm`, dir, rpmArchitectures[arch])
}

func unpackRPM(t *testing.T, rpm string) string {
	root := t.TempDir()
	sh(t, `rpm2archive - <"$1" | tar -xzf - -C "$2"`, rpm, root)
	return root
}

func TestBothFormatsHaveTheSameFiles(t *testing.T) {
	for arch, rpmArch := range rpmArchitectures {
		deb, rpm := filesOf(t, arch)
		fromDeb, fromRPM := t.TempDir(), unpackRPM(t, rpm)
		sh(t, `dpkg-deb --extract "$1" "$2"`, deb, fromDeb)
		differences := sh(t, `list() { (cd "$1" && find . ! -type d -printf '%m %p\n' -exec cksum {} + | sort); }
			comm -3 <(list "$1") <(list "$2") | awk '{ print $NF }' | LC_ALL=C sort -u`, fromDeb, fromRPM)
		if diff := cmp.Diff([]string{
			"./usr/share/doc/rowel/copyright", "./usr/share/licenses/rowel/LICENSE", "./usr/share/rowel/rowel.cil",
			"./usr/share/zsh/site-functions/_rowel", "./usr/share/zsh/vendor-completions/_rowel",
		}, strings.Fields(differences)); diff != "" {
			t.Errorf("%s: %s", arch, diff)
		}
		sh(t, scripts+`check-binary.sh "$1"/usr/bin/*`, fromRPM)

		version := sh(t, `dpkg-deb --field "$1" Version`, deb)
		contains(t, sh(t, `dpkg-deb --field "$1"`, deb), "Architecture: "+arch, "Depends: libc6 (>= 2.")
		contains(t, sh(t, `rpm -qp --qf '%{VERSION} %{ARCH}\n[%{FILEFLAGS:fflags} %{FILENAMES}\n]' --requires --recommends "$1"`, rpm),
			version+" "+rpmArch, "cn /etc/rowel/config.hcl", "cn /etc/pam.d/rowel-ssh", "glibc >= 2.", "(crun or runc)")
		sh(t, `rpm --checksig "$1"`, rpm)
	}
}

func TestJobOfAnNSSUserRunsOnOldGlibc(t *testing.T) {
	for arch := range rpmArchitectures {
		t.Run(arch, func(t *testing.T) {
			_, rpm := filesOf(t, arch)
			cc, root := sh(t, scripts+"compiler.sh $1", arch), unpackRPM(t, rpm)
			run := func(script string) string {
				const isolated = `unshare --map-root-user --mount --net --pid --kill-child --mount-proc testdata/glibc.sh "$@"`
				return sh(t, isolated, cc, root, "/bin/sh", "-ec", script)
			}
			contains(t, run("/lib64/libc.so.6; rowel version; rowel-lite version"), "version 2.28", "linux/"+arch)
			contains(t, run(`rowel dev --port 0 -- /bin/sh -c 'echo "job of $SLURM_JOB_USER"'`), "job of ann")
		})
	}
}

func TestUnportableProgramsAreRefused(t *testing.T) {
	cc, dir := sh(t, scripts+"compiler.sh amd64"), t.TempDir()
	source := "#include <pwd.h>\nint main() { return getpwnam_r(0, 0, 0, 0, 0); }"
	if err := os.WriteFile(filepath.Join(dir, "a.c"), []byte(source), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ compiler, flag, problem string }{
		{"gcc", "-O", "needs GLIBC_2.3"},
		{"gcc", "-static", "cannot look up users"},
		{cc, "-Wl,-rpath,/build/lib", "search path /build/lib"},
		{cc, "-Wl,--enable-new-dtags,-rpath,/build/lib", "search path /build/lib"},
		{cc, "-Wl,--dynamic-linker,/build/ld.so", "interpreter /build/ld.so"},
	} {
		sh(t, `"$1" -w "$2" -o "$3/a" "$3/a.c"`, c.compiler, c.flag, dir)
		if out, err := try(t, scripts+`check-binary.sh "$1/a"`, dir); err == nil || !strings.Contains(out, c.problem) {
			t.Errorf("%s: got %v, %q; want %q", c.flag, err, out, c.problem)
		}
	}
}

func TestVersionsAscendForBothTools(t *testing.T) {
	previous := "0~e92d4ba4"
	for _, described := range [][]string{
		{"fedcba9", "1000"},
		{"123abcd-dirty", "2000"},
		{"v0.3.0"},
		{"v0.3.0-dirty"},
		{"v0.3.0-9-gfedcba9"},
		{"v0.3.0-10-g123abcd"},
		{"v0.3.0-10-g123abcd-dirty"},
		{"v0.3.1"},
		{"0.6.0"},
		{"0.7.0-dev", "500"},
		{"0.7.0-dev+fedcba98", "1000"},
		{"0.7.0-dev+0123abcd", "2000"},
		{"0.7.0-dev+0123abcd.dirty", "2000"},
		{"0.7.0"},
		{"0.7.0+0123abcd.dirty"},
		{"0.10.0-dev+fedcba98"},
		{"v0.10.0-rc.1"},
		{"v0.10.0-rc.1-2-g123abcd"},
		{"v0.10.0-rc.2"},
		{"v0.10.0"},
	} {
		version := sh(t, scripts+`version.sh "$@"`, slices.Concat(described, []string{"3000"})...)
		if out, err := try(t, `[[ $2 != *-* ]]; dpkg --validate-version "$2"; dpkg --compare-versions "$1" lt "$2"
			rpm --eval "%{lua: print(rpm.vercmp('$1', '$2'))}"`, previous, version); err != nil || out != "-1" {
			t.Errorf("%s does not follow %s: %v: %s", version, previous, err, out)
		}
		previous = version
	}
}

func TestSELinuxModuleCompiles(t *testing.T) {
	contexts := sh(t, `secilc -o "$1/policy" -f "$1/contexts" testdata/policy.cil ../../../deploy/selinux/rowel.cil; cat "$1/contexts"`, t.TempDir())
	contains(t, contexts, "/var/lib/rowel-agent(/.*)?\tsystem_u:object_r:rowel_spool_t:s0")
}
