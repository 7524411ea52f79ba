package backupcmd

import (
	"cmp"
	"crypto/fips140"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/backupkey"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/sharedconf"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/recovery"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/inputfile"
)

// savedConfig is the part of a backup that comes from the machine on which it is saved.
type savedConfig struct {
	sealed []byte   // nil: the backup has no configuration
	lacks  []string // the configured files that it does not have, each with its key or the cause

	isOfController bool // root has saved it on a controller, so it is meant for a rebuild
}

// localConfig returns this machine's config.hcl, or nil if the caller cannot read one.
func localConfig(dir string) (own *config.Config, isValid bool) {
	path := filepath.Join(dir, recovery.ConfigName)
	text, err := inputfile.ReadSmallText(path)
	if err != nil {
		return nil, false
	}
	own, err = config.Parse(path, text)
	return cmp.Or(own, &config.Config{}), err == nil
}

// readConfig encrypts the configuration directory if the caller is root on a controller of the cluster that has a recovery
// key. A rebuild takes the shared settings from there, and never from the state.
// unreadable is the error of reading those.
func readConfig(dir, cluster string, shared core.SharedSettings, unreadable error) (savedConfig, error) {
	own, isValid := localConfig(dir)
	if own == nil || (isValid && own.Cluster != cluster) { // the backup of an invalid one is still of use
		own = &config.Config{}
	} else if own.JoinDir == "" {
		own.JoinDir = filepath.Join(dir, "join")
	}
	key := backupkey.PublicKeyFile(own, own.JoinDir)
	lacksCAKey := own.Backup.PublicKeyFile != "" && own.TLS.CAKey == "" // "rowel init" cannot rebuild such a cluster
	hasKey := key != "" && !lacksCAKey && exists(key)
	var why string
	switch {
	case !hasKey && own.TLS.CAKey == "" && shared.Version == 0: // "rowel init" has not set it up
		return savedConfig{}, nil
	case os.Geteuid() != 0 || (!hasKey && own.TLS.CAKey == ""):
		why = "only root on a controller can include it"
	case !hasKey:
		why = `this controller has no recovery key: run "rowel init" on it`
	case fips140.Enforced():
		why = "GODEBUG=fips140=only forbids its encryption"
	case unreadable != nil:
		return savedConfig{}, fmt.Errorf("read the shared settings: %w", unreadable)
	default:
		return sealConfig(dir, key, shared.Text, keptElsewhere(own, shared.Text))
	}
	if recovery.IsBelow(dir, keptElsewhere(own, shared.Text)) {
		return savedConfig{}, nil
	}
	return savedConfig{lacks: []string{dir + " (" + why + ")"}, isOfController: os.Geteuid() == 0 && own.TLS.CAKey != ""}, nil
}

func keptElsewhere(own *config.Config, settings string) []string {
	shared, err := config.ParseShared(sharedconf.SourceName, []byte(settings))
	if err != nil || own.Sets("backup.kept_elsewhere") {
		return own.Backup.KeptElsewhere
	}
	return shared.For(config.ControllerDaemon, "").Backup.KeptElsewhere
}

func sealConfig(dir, key, settings string, elsewhere []string) (savedConfig, error) {
	saved := savedConfig{isOfController: true}
	files, err := recovery.Collect(dir, settings)
	if err != nil {
		return saved, err
	}
	for _, lack := range recovery.Lacks(dir, files) {
		isNeeded := exists // a shared command may be only for the nodes
		if lack.IsOperand {
			isNeeded = isProgram
		}
		if lack.IsRequired || isNeeded(lack.Path) {
			saved.lacks = append(saved.lacks, lack.String())
		}
	}
	for _, link := range recovery.SkippedLinks(dir, files) {
		if !recovery.IsBelow(link, elsewhere) {
			saved.lacks = append(saved.lacks, link+" (a link to a directory)")
		}
	}
	saved.sealed, err = recovery.Seal(files, key)
	return saved, err
}

func exists(path string) bool { return statWithin(path, func(fs.FileInfo) bool { return true }) }

func isProgram(path string) bool {
	return statWithin(path, func(info fs.FileInfo) bool { return info.Mode().IsRegular() && info.Mode()&0o111 != 0 })
}

// statWithin reports whether a file exists and matches. It reports true on a file system that hangs, so that no backup waits for one.
func statWithin(path string, matches func(fs.FileInfo) bool) bool {
	answer := make(chan bool, 1)
	go func() {
		info, err := os.Stat(path)
		answer <- err == nil && matches(info)
	}()
	select {
	case found := <-answer:
		return found
	case <-time.After(5 * time.Second):
		return true
	}
}
