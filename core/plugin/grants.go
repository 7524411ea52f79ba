package plugin

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/tetratelabs/wazero"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

const sysfs = "/sys"

// minorOfExtraGrants is the ABI version from which a check takes grants that its manifest does not name. An older
// agent cannot load such a module and gives no verdict. It would load an older module, refuse the grants, and apply
// on_failure, which can drain the node.
const minorOfExtraGrants = 3

// minorOfManyGrants is the ABI version from which a plugin takes more than 16 grants. An older host would refuse them.
const minorOfManyGrants = 5

// validateGrant returns a relative clause that says why the plugin cannot have a grant.
func validateGrant(m abi.Manifest, grant string) error {
	name, isRead := strings.CutPrefix(grant, abi.GrantReadPrefix)
	command, isCommand := strings.CutPrefix(grant, abi.GrantCommandPrefix)
	switch {
	case strings.HasPrefix(grant, abi.InputStateOf):
		return validateStateGrant(m, grant)
	case m.Kind == abi.KindAutomation:
		return validateAutomationGrant(grant)
	case !isRead && !isCommand:
		return errors.New("which is neither read:PATH nor command:NAME")
	case m.Kind != abi.KindCheck:
		return errors.New("which only a health check can have")
	case isRead && !isGrantablePath(name):
		return errors.New(`which names no absolute, clean path (without ".." or a trailing slash)`)
	case isCommand && core.ValidateNodeName(command) != nil:
		return errors.New("which is not the name of a command block in an agent's configuration")
	case isCommand && !slices.Contains(m.Inputs, abi.InputCommands):
		return fmt.Errorf("which requires the input %q in the manifest", abi.InputCommands)
	}
	return nil
}

func isGrantablePath(name string) bool {
	isClean := path.IsAbs(name) && path.Clean(name) == name
	return isClean && len(name) <= maxGrantPath && !strings.ContainsFunc(name, unicode.IsControl)
}

// validateExtraGrants checks the grants that an operator adds to those of the manifest.
func (p *Plugin) validateExtraGrants(given []string) error {
	for _, grant := range given {
		if slices.Contains(p.manifest.Grants, grant) {
			continue
		}
		if err := validateGrant(p.manifest, grant); err != nil {
			return fmt.Errorf("it was given the grant %q, %w", shorten(grant), err)
		}
		if p.minor < minorOfExtraGrants {
			return fmt.Errorf(
				"it does not request the grant %q: rebuild it with the current SDK to allow extra grants", grant)
		}
		limit := maxGrants
		if p.minor < minorOfManyGrants {
			limit = maxGrants / 2
		}
		if len(given) > limit {
			return fmt.Errorf("too many grants: %d, the limit is %d", len(given), limit)
		}
	}
	return nil
}

// grants holds the paths that an instance may read.
type grants struct{ paths []grantedPath }

// grantedPath is a granted file or directory.
type grantedPath struct {
	name   string   // as granted
	mount  string   // the directory in which the guest finds it
	target string   // name without symlinks
	root   *os.Root // contains target
}

// open mounts the plugin's granted paths under their own names.
func (g *grants) open(p *Plugin, t *fuelMeter) (wazero.FSConfig, error) {
	config := wazero.NewFSConfig()
	deny := func(reason string) { p.denied.Store(&reason) }
	if p.manifest.Kind == abi.KindCheck && p.minor >= minorOfExtraGrants {
		// A path outside every mount would give the guest EBADF, without an explanation.
		config = config.WithFSMount(publicFiles{dir: "/", grants: g, fuel: t, deny: deny}, "/")
	}
	for _, grant := range p.settings.Grants {
		name, isRead := strings.CutPrefix(grant, abi.GrantReadPrefix)
		if !isRead {
			continue
		}
		opened, err := openGrant(name, p.minor >= minorOfExtraGrants)
		if err != nil {
			return nil, fmt.Errorf("open the path of grant %q: %w", grant, err)
		}
		g.paths = append(g.paths, opened)
		config = config.WithFSMount(publicFiles{dir: opened.mount, grants: g, fuel: t, deny: deny}, opened.mount)
	}
	// Of nested grants, the innermost decides.
	slices.SortFunc(g.paths, func(a, b grantedPath) int { return len(b.name) - len(a.name) })
	return config, nil
}

// openGrant resolves a granted path. With optionalSysfs, a missing path in sysfs is an empty directory: a driver that
// is not loaded is for the check to judge.
func openGrant(name string, optionalSysfs bool) (g grantedPath, err error) {
	g = grantedPath{name: name, mount: name}
	g.target, err = filepath.EvalSymlinks(name)
	if optionalSysfs && within(sysfs, name) && errors.Is(err, fs.ErrNotExist) {
		g.target = name
	} else if err != nil {
		return g, err
	}
	if err := checkSymlinkOwners(name); err != nil {
		return g, err
	}
	dir := g.target
	if info, err := os.Stat(dir); err == nil && !info.IsDir() {
		dir = path.Dir(dir)
		g.mount = path.Dir(name)
	}
	if within(sysfs, dir) {
		dir = sysfs
	}
	g.root, err = os.OpenRoot(dir)
	return g, err
}

// checkSymlinkOwners rejects a path through a symlink of another user than root or this process's, outside /sys and
// /proc.
func checkSymlinkOwners(name string) error {
	for step := name; step != "/" && !within(sysfs, step) && !within("/proc", step); step = path.Dir(step) {
		var link unix.Stat_t
		if err := unix.Lstat(step, &link); err != nil {
			continue
		}
		isSymlink := link.Mode&unix.S_IFMT == unix.S_IFLNK
		isTrusted := link.Uid == 0 || int(link.Uid) == os.Geteuid()
		if isSymlink && !isTrusted {
			return fmt.Errorf("untrusted symlink: %s belongs to uid %d; grant its target instead", step, link.Uid)
		}
	}
	return nil
}

func (g *grants) close() {
	for _, granted := range g.paths {
		_ = granted.root.Close() // it was only read
	}
	g.paths = nil
}

// within reports whether a clean path is dir or lies below it.
func within(dir, name string) bool {
	return name == dir || strings.HasPrefix(name, strings.TrimSuffix(dir, "/")+"/")
}
