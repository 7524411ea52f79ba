//go:build install

package release

import (
	"debug/buildinfo"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// unpackArchive returns the only directory of an architecture's archive.
func unpackArchive(t *testing.T, arch string) string {
	return sh(t, `tar -xzf "$1"/rowel-*-linux-$2.tar.gz -C "$3"; ls -d "$3"/*`, releaseDir(t), arch, t.TempDir())
}

func TestChecksumsCoverEveryFile(t *testing.T) {
	checked := sh(t, `cd "$1"; sha256sum --check --strict SHA256SUMS | cut -d: -f1 | sort`, releaseDir(t))
	present := sh(t, `ls "$1" | grep -vx SHA256SUMS | sort`, releaseDir(t))
	if diff := cmp.Diff(strings.Fields(present), strings.Fields(checked)); diff != "" {
		t.Error(diff)
	}
	contains(t, checked, "rowel-slurm_", "rowel-slurm-", "THIRD-PARTY-LICENSES")
}

func TestArchiveHasThePackagesFiles(t *testing.T) {
	for arch := range rpmArchitectures {
		deb, _ := filesOf(t, arch)
		const compare = `dpkg-deb --extract "$1" "$2"
			list() { (cd "$1" && find . -printf '%m %p %l\n' | sort); }
			diff <(list "$2/usr") <(list "$3")
			diff --recursive --no-dereference "$2/usr" "$3"`
		sh(t, compare, deb, t.TempDir(), unpackArchive(t, arch))
	}
}

func TestEveryLinkedModuleHasItsLicense(t *testing.T) {
	for arch := range rpmArchitectures {
		root := unpackArchive(t, arch)
		licenses, err := os.ReadFile(filepath.Join(root, "share/doc/rowel/THIRD-PARTY-LICENSES"))
		if err != nil {
			t.Fatal(err)
		}
		program, err := buildinfo.ReadFile(filepath.Join(root, "bin/rowel"))
		if err != nil {
			t.Fatal(err)
		}
		wanted := []string{"Go@" + program.GoVersion + ": LICENSE", "github.com/yuin/gopher-lua@", "Mozilla Public License"}
		for _, module := range program.Deps {
			wanted = append(wanted, module.Path+"@"+module.Version+": ")
		}
		for _, text := range wanted {
			if !strings.Contains(string(licenses), text) {
				t.Errorf("the licenses for %s lack %q", arch, text)
			}
		}
	}
}
