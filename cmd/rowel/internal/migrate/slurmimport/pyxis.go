package slurmimport

import (
	"errors"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
)

// convertPyxis converts pyxis's line of plugstack.conf. It starts from the defaults of pyxis and enroot.
func (im *importer) convertPyxis(s *setting, arguments []string) {
	keys := map[string]cty.Value{
		"remap_root": cty.False, "writable": cty.False, "root_home": cty.True, "drop_locale": cty.True,
		"scope": cty.StringVal("global"),
	}
	im.daemons.containers = keys
	im.note(Changed, s, "its options are built in, and its settings are in the agents' containers block; see docs/containers.md")
	for _, argument := range arguments {
		key, value, _ := strings.Cut(argument, "=")
		switch on, isSwitch := containerenv.ParseSwitch(value); {
		case key == "execute_entrypoint" && isSwitch:
			keys["entrypoint"] = cty.BoolVal(on)
		case key == "container_scope" && inList("job global", value):
			keys["scope"] = cty.StringVal(value)
		case key == "sbatch_support" && isSwitch && !on:
			im.note(Changed, s, "sbatch_support: sbatch and salloc always accept container options")
		case key == "importer":
			im.note(Unsupported, s, "importer: Rowel pulls and caches images itself; see docs/containers.md")
		case inList("runtime_path use_enroot_load use_squashfuse sbatch_support", key):
		default:
			im.note(Unsupported, s, "%.40s: unknown argument or invalid value", key)
		}
	}
}

// convertEnroot converts enroot.conf and its drop-in files, in which the first value of a key counts.
func (im *importer) convertEnroot() {
	if im.daemons.containers == nil {
		if im.EnrootConf != "" {
			im.note(Unneeded, im.fileSetting(im.EnrootConf), "not read: plugstack.conf does not load pyxis")
		}
		return
	}
	conf := im.EnrootConf
	for _, usual := range []string{im.beside("enroot.conf"), im.beside("../enroot/enroot.conf"), "/etc/enroot/enroot.conf"} {
		if _, err := os.Lstat(usual); conf == "" && !errors.Is(err, os.ErrNotExist) {
			conf = usual
		}
	}
	if conf == "" {
		im.note(Changed, im.fileSetting(im.beside("enroot.conf")), "not found, so enroot's defaults apply: give a node's file with --enroot")
		return
	}
	dropIns, _ := filepath.Glob(conf + ".d/*.conf")
	seen := map[string]bool{}
	for _, file := range append([]string{conf}, dropIns...) {
		read, err := slurmconf.ReadWords(file, "")
		if err != nil {
			im.fail(err)
			continue
		}
		im.registerConf(read, file)
		for _, s := range slices.Concat(read.Records...) {
			s.Key, s.Value = splitEnrootLine(s.Key + " " + s.Value)
			if seen[s.Key] || s.Value == "" {
				im.note(Unneeded, s, "has no effect: it is empty, or an earlier line sets it")
				continue
			}
			seen[s.Key], im.handled[s] = true, true
			im.convertEnrootSetting(s)
		}
	}
	im.reportEnrootExtensions(filepath.Dir(conf))
}

func splitEnrootLine(line string) (key, value string) {
	at := strings.IndexAny(line, " \t=")
	return line[:at], strings.Trim(line[at:], " \t=\"'")
}

func (im *importer) convertEnrootSetting(s *setting) {
	keys := im.daemons.containers
	switches := map[string]string{"ENROOT_REMAP_ROOT": "remap_root", "ENROOT_ROOTFS_WRITABLE": "writable", "ENROOT_MOUNT_HOME": "mount_home"}
	on, isSwitch := containerenv.ParseSwitch(s.Value)
	on = on || !isSwitch // enroot takes any other word as yes
	namespace, unshares := strings.CutPrefix(s.Key, "ENROOT_UNSHARE_")
	switch name := strings.TrimPrefix(s.Key, "ENROOT_"); {
	case switches[s.Key] != "" && strings.ContainsAny(s.Value, "$`"):
		im.note(Unsupported, s, "not evaluated: set containers.%s", switches[s.Key])
	case switches[s.Key] != "":
		keys[switches[s.Key]] = cty.BoolVal(on)
	case !on:
	case unshares && inList("NET IPC UTS", namespace):
		var list []cty.Value
		if earlier, found := keys["unshare"]; found {
			list = earlier.AsValueSlice()
		}
		keys["unshare"] = cty.TupleVal(append(list, cty.StringVal(strings.ToLower(namespace))))
	case name == "CACHE_PATH":
		im.convertEnrootPath(s, "cache_dir", "rowel-images")
	case name == "DATA_PATH" && keys["scope"].AsString() == "global":
		im.convertEnrootPath(s, "data_dir", "rowel-containers")
	case inList("DATA_PATH TEMP_PATH RUNTIME_PATH", name):
		im.note(Changed, s, "containers keep their files in the job's temporary directory: set agent.tmp_dir to a large local disk")
	case name == "RESTRICT_DEV" || name == "UNSHARE_PID":
		im.note(Restriction, s, "containers share the node's /dev and processes; agent.isolate_gpus blocks other jobs' GPUs")
	case name == "CONFIG_PATH":
		im.note(Changed, s, "users' credentials are read from ~/.config/enroot, or from this variable in a job's environment")
	case name == "ALLOW_HTTP":
		im.note(Unsupported, s, "only loopback registries may use HTTP: give others a certificate, and list its CA in containers.ca_files")
	case s.Key == "SSL_CERT_FILE" && path.IsAbs(s.Value) && !strings.ContainsAny(s.Value, "$`"):
		keys["ca_files"] = cty.TupleVal([]cty.Value{cty.StringVal(s.Value)})
	case strings.HasSuffix(s.Key, "_proxy"):
		s.Value = "***" // it may have a password
		im.note(Unsupported, s, "pulls use the proxy variables of the job's environment")
	case inList(`LIBRARY_PATH SYSCONF_PATH GZIP_PROGRAM ZSTD_OPTIONS SQUASH_OPTIONS NATIVE_OVERLAYFS MAX_PROCESSORS MAX_CONNECTIONS
		CONNECT_TIMEOUT TRANSFER_TIMEOUT TRANSFER_RETRIES LOGIN_SHELL BUNDLE_ALL BUNDLE_CHECKSUM FORCE_OVERRIDE`, name):
		im.note(Unneeded, s, "concerns enroot's own programs")
	default:
		im.note(Unsupported, s, "Rowel has no such setting; see docs/containers.md")
	}
}

// convertEnrootPath sets a key to a new directory within the part of an enroot path that all users share.
func (im *importer) convertEnrootPath(s *setting, key, name string) {
	shared := s.Value
	if at := strings.IndexAny(shared, "$`~"); at >= 0 {
		shared = path.Dir(shared[:at] + "x")
	}
	if shared = path.Clean(shared); !path.IsAbs(shared) || inList("/ /home /run/user", shared) {
		im.note(Changed, s, "names no directory that all users share, so containers.%s keeps its default", key)
		return
	}
	dir := path.Join(shared, name)
	im.daemons.containers[key] = cty.StringVal(dir)
	im.note(Changed, s, "containers.%s is %s, which agents create; enroot's files are not used", key, dir)
}

// reportEnrootExtensions reports the site's own hooks, mounts and variables.
func (im *importer) reportEnrootExtensions(dir string) {
	const builtIn = `10-aptfix.sh 10-cgroups.sh 10-devices.sh 10-home.sh 10-localtime.sh 10-shadow.sh 50-slurm-pmi.sh
		50-slurm-pytorch.sh 99-mellanox.sh 10-system.fstab 20-config.fstab 10-terminal.env`
	for _, kind := range [][2]string{
		{"hooks.d/*.sh", "not run: use a task prolog, or a hook in a CDI specification"},
		{"mounts.d/*.fstab", "not mounted: have a task prolog add these paths to ROWEL_CONTAINER_MOUNTS"},
		{"environ.d/*.env", "not set: export these variables in a task prolog"},
	} {
		files, _ := filepath.Glob(filepath.Join(dir, kind[0]))
		for _, file := range files {
			if name := filepath.Base(file); name == "98-nvidia.sh" {
				im.note(Changed, im.fileSetting(file), `GPU drivers come from CDI: run "nvidia-ctk cdi generate" on each GPU node`)
			} else if !inList(builtIn, name) {
				im.note(Unsupported, im.fileSetting(file), "%s", kind[1])
			}
		}
	}
}
