package sharedconf

import (
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/config"
)

// UnusableFile is one that a key names, and that this process cannot read or run.
type UnusableFile struct {
	Key, Path string
	Err       error
}

// UnusableFiles checks the NamedFiles.
func UnusableFiles(c *config.Config, daemon config.Daemon) (unusable []UnusableFile) {
	for _, file := range NamedFiles(c, daemon) {
		if err := unix.Faccessat(unix.AT_FDCWD, file.Path, file.access, unix.AT_EACCESS); err != nil {
			unusable = append(unusable, UnusableFile{Key: file.Key, Path: file.Path, Err: err})
		}
	}
	return unusable
}

// NamedFile is one that a key names by its absolute path.
type NamedFile struct {
	Key, Path string
	access    uint32
}

// NamedFiles returns the files that a daemon needs only after its start.
func NamedFiles(c *config.Config, daemon config.Daemon) (named []NamedFile) {
	check := func(key string, mode uint32, paths ...string) {
		for _, path := range paths {
			if filepath.IsAbs(path) && !strings.ContainsAny(path, "*?[") {
				named = append(named, NamedFile{Key: key, Path: path, access: mode})
			}
		}
	}
	if daemon == config.ControllerDaemon {
		check("mail.program", unix.X_OK, c.Mail.Program)
		for _, path := range c.SecretFiles() {
			if path == c.OIDC.UserMapFile {
				check("oidc.user_map_file", unix.R_OK, path)
			} else {
				check("accounting.postgres.dsn", unix.R_OK, path)
			}
		}
	} else {
		check("containers.ca_files", unix.R_OK, c.Containers.CAFiles...)
	}
	if daemon == config.AgentDaemon && c.Agent.LoginOnly { // it runs no program
		return named
	}
	if daemon == config.AgentDaemon {
		check("agent.tmp_dir", unix.X_OK, c.Agent.TmpDir)
		check("hooks.prolog", unix.X_OK, strings.Split(c.Hooks.Prolog, "\n")...)
		check("hooks.epilog", unix.X_OK, strings.Split(c.Hooks.Epilog, "\n")...)
		check("hooks.task_prolog", unix.X_OK, c.Hooks.TaskProlog)
		check("hooks.task_epilog", unix.X_OK, c.Hooks.TaskEpilog)
	}
	for _, command := range c.Commands {
		check("command."+command.Name, unix.X_OK, command.Argv[0])
		if isWrapped := len(command.Argv) > 2 && command.Argv[0] == "/usr/bin/env" && command.Argv[1] == "rowel"; isWrapped {
			check("command."+command.Name, unix.X_OK, wrappedPrograms(command.Argv[2:])...)
		}
	}
	return named
}

// wrappedPrograms returns the site's programs among the arguments with which an import has rowel run them.
func wrappedPrograms(arguments []string) []string {
	if arguments[0] == "slurmctld-hook" || arguments[0] == "jobcomp" {
		return arguments[1:]
	}
	return nil
}

// slurmsMailProgram is in every import without MailProg, also at sites that send no mail. A failed mail has its own warning.
const slurmsMailProgram = "/bin/mail"

// failsJobs reports whether the shared settings name an unusable file that every job needs.
func failsJobs(c *config.Config, daemon config.Daemon) bool {
	return slices.ContainsFunc(UnusableFiles(c, daemon), func(file UnusableFile) bool {
		isForEveryJob := strings.HasPrefix(file.Key, "hooks.") || file.Key == "agent.tmp_dir"
		return isForEveryJob && c.Setting(file.Key).File == SourceName
	})
}

// Lacks describes the files that the daemon cannot use, and that a text names but the running version does not. A text
// that is invalid here, or a file system that hangs, gives none: the report has these once the version is published.
func (f *Follower) Lacks(text string) string {
	next, err := (&Version{Text: text}).apply(f.local, f.daemon)
	if err != nil {
		return ""
	}
	found := make(chan []string, 1)
	err = abandonIfHung(&f.triesFile, func() error {
		known := missingFiles(f.Config, f.daemon)
		found <- slices.DeleteFunc(missingFiles(next, f.daemon), func(file string) bool { return slices.Contains(known, file) })
		return nil
	})
	if err != nil {
		return ""
	}
	return strings.Join(<-found, ", ")
}

// missingFiles describes the unusable files of the keys that a daemon takes from the shared settings.
func missingFiles(c *config.Config, daemon config.Daemon) (missing []string) {
	for _, file := range UnusableFiles(c, daemon) {
		if c.Setting(file.Key).File == SourceName && file.Path != slurmsMailProgram {
			missing = append(missing, file.Path+" ("+file.Key+": "+file.Err.Error()+")")
		}
	}
	return missing
}
