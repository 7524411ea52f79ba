package container

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
)

func TestEtcEnvironment(t *testing.T) {
	c := imageConfig{environment: "# A=no\n  A=1\r\nB=\"x y\" \nC=${JOB}:$JOB:${}:${NONE}\nexport D='\"'\n9E=no\nF\nA=2=3\nG=\"a\" b\n"}
	want := map[string]string{"A": "2=3", "B": "x y", "C": "j:$JOB:${}:", "D": `"`, "G": `"a" b`}
	if diff := cmp.Diff(want, c.variables(map[string]string{"JOB": "j"})); diff != "" {
		t.Error(diff)
	}
}

func TestEtcFstab(t *testing.T) {
	c := imageConfig{fstab: `# /a /b none bind
LABEL=root / ext4 defaults 0 1
proc /proc proc defaults 0 0
${ENROOT_ROOTFS}/v /v none x-create=dir,bind,rw,nosuid
${PWD} /my\040mnt rbind,ro
tmpfs /run
/a /b none bind,noauto
${UNSET} /c none bind
/d bind,nofail
`}
	want := []containerenv.Mount{
		{Source: "/root/v", Target: "/v", Flags: []string{"x-create=dir", "bind", "rw", "nosuid"}},
		{Source: "/w x", Target: "/my mnt", Flags: []string{"rbind", "ro"}},
		{Source: "tmpfs", Target: "/run", Flags: []string{}},
		{Source: "/d", Target: "/d", Flags: []string{"bind", "nofail"}},
	}
	if diff := cmp.Diff(want, c.mounts(map[string]string{"PWD": "/w x"}, "/root")); diff != "" {
		t.Error(diff)
	}
}

func TestWorkdirOfEtcRc(t *testing.T) {
	for rc, want := range map[string]string{
		"# label a; cd /no\nmkdir -p \"/a b\" 2> /dev/null\ncd \"/a b\" && unset OLDPWD || exit 1\n": "/a b",
		"mkdir -p /opt/app && cd /opt/app && unset OLDPWD":                                           "/opt/app",
		`cd "/\$x\"" && y`: `/$x"`,
		`cd '/it'\''s'`:    "/it's",
		`cd "$HOME"`:       "",
		"abcd /x":          "",
	} {
		if got := parseWorkdir(rc); got != want {
			t.Errorf("%q: got %q, want %q", rc, got, want)
		}
	}
}

func FuzzImageFiles(f *testing.F) {
	f.Add("A='${B}'\ncd \"/a\\\"\" &&\n${A} /b\\040 none bind,ro\ntmpfs /c")
	f.Fuzz(func(t *testing.T, text string) {
		c := imageConfig{environment: text, fstab: text}
		for name, value := range c.variables(nil) {
			if !isVariableName(name) || strings.ContainsAny(value, "\n\x00") {
				t.Errorf("variable %q=%q", name, value)
			}
		}
		for _, m := range c.mounts(nil, "/root") {
			if !filepath.IsAbs(m.Target) || m.Source != "tmpfs" && !filepath.IsAbs(m.Source) {
				t.Errorf("mount %q", m)
			}
		}
		if dir := parseWorkdir(text); len(dir) > len(text) {
			t.Errorf("directory %q", dir)
		}
		belongsToRoot(strings.NewReader(text))
	})
}

func TestRDMADevicesAndProviders(t *testing.T) {
	node, root, bundle := t.TempDir(), t.TempDir(), t.TempDir()
	for _, n := range []string{"0", "1"} {
		put(t, node+"/sys/bus/pci/drivers/mlx5_core/0000:0"+n+"/infiniband_verbs/uverbs"+n+"/uevent", "")
		put(t, node+"/sys/bus/pci/drivers/mlx5_core/0000:0"+n+"/infiniband/mlx5_"+n+"/uevent", "")
	}
	put(t, node+"/sys/class/infiniband_verbs/abi_version", "6")
	mounts, err := rdmaMounts(node, "1", bundle)
	must(t, err)
	visible, _ := filepath.Glob(bundle + "/*/*")
	want := []string{bundle + "/infiniband/mlx5_1", bundle + "/infiniband_verbs/abi_version", bundle + "/infiniband_verbs/uverbs1"}
	if diff := cmp.Diff(want, visible); diff != "" || len(mounts) != 2 {
		t.Errorf("%d mounts, %s", len(mounts), diff)
	}
	if _, err := rdmaMounts(node, "2", t.TempDir()); err == nil {
		t.Error("a missing adapter was accepted")
	}

	must(t, os.MkdirAll(node+"/sys/class/infiniband_verbs/uverbs0/device", 0o755))
	must(t, os.Symlink("../drivers/efa", node+"/sys/class/infiniband_verbs/uverbs0/device/driver"))
	put(t, node+"/etc/libibverbs.d/efa.driver", "driver efa")
	put(t, node+"/usr/lib64/libibverbs/libefa-rdmav34.so", "")
	targets := func() (list string) {
		for _, m := range rdmaProviders(node, root) {
			list += m.Destination + " "
		}
		return list
	}
	const verbs = "/usr/lib/x86_64-linux-gnu/libibverbs"
	if put(t, root+verbs+".so.1", "IBVERBS_PRIVATE_57\x00"); targets() != "" {
		t.Errorf("for another ABI: %s", targets())
	}
	if put(t, root+verbs+".so.1", "IBVERBS_PRIVATE_34\x00"); targets() != verbs+"/libefa-rdmav34.so /etc/libibverbs.d/efa.driver " {
		t.Errorf("for the same ABI: %s", targets())
	}
	if put(t, root+"/etc/libibverbs.d/efa.driver", ""); targets() != "" {
		t.Errorf("for an image with the provider: %s", targets())
	}
}
