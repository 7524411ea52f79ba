package recovery

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/sharedconf"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/inputfile"
)

// namedFile is one that a controller's settings name.
type namedFile struct {
	Key, Path  string
	IsRequired bool // a rebuild fails without it
	IsOperand  bool // it is only a word of a command line, which counts if it names a program
}

// Lack is a configured file that is not in a backup.
type Lack namedFile

// String returns the path with its key.
func (l Lack) String() string { return l.Path + " (" + l.Key + ")" }

// packagedDirs have the programs that a new machine gets from its distribution.
var packagedDirs = []string{"/bin", "/sbin", "/usr/bin", "/usr/sbin", "/usr/lib", "/usr/libexec"}

// Lacks returns the files that the settings among some files name, and that are not among them. dir is where those belong.
// It leaves out the files of backup.kept_elsewhere, and does not look at the disk.
func Lacks(dir string, files []File) (lacks []Lack) {
	exempt := packagedDirs
	if c, _ := Settings(dir, files); c != nil {
		exempt = slices.Concat(exempt, c.Backup.KeptElsewhere)
	}
	for _, file := range namedFiles(dir, files) {
		relative, _ := filepath.Rel(dir, file.Path) // both are absolute
		isListed := slices.ContainsFunc(lacks, func(l Lack) bool { return l.Path == file.Path })
		if !has(files, relative) && !IsBelow(file.Path, exempt) && !isListed {
			lacks = append(lacks, Lack(file))
		}
	}
	return lacks
}

// IsBelow reports whether a path is one of some others, or lies below one.
func IsBelow(path string, others []string) bool {
	return slices.ContainsFunc(others, func(other string) bool {
		relative, err := filepath.Rel(other, path)
		return err == nil && filepath.IsLocal(relative)
	})
}

// Settings returns those that a controller would run with the saved config.hcl and shared settings. They may be invalid.
func Settings(dir string, files []File) (*config.Config, error) {
	path := filepath.Join(dir, ConfigName)
	if !has(files, ConfigName) {
		return nil, core.Errorf(core.Invalid, "it has no %s", path)
	}
	own, err := config.Parse(path, textOf(files, ConfigName))
	if err != nil || !own.SharedSettings || !has(files, SettingsName) {
		return own, err
	}
	shared, err := config.ParseShared(sharedconf.SourceName, textOf(files, SettingsName))
	if err != nil {
		return own, err
	}
	return own.WithShared(shared, config.ControllerDaemon)
}

func textOf(files []File, relative string) []byte {
	at := slices.IndexFunc(files, func(file File) bool { return file.Path == relative })
	return inputfile.Decode(files[at].Contents)
}

// namedFiles returns the absolute paths in the settings and the drop-ins among some files, the required ones first.
func namedFiles(dir string, files []File) (named []namedFile) {
	require := func(key, path string) { named = append(named, namedFile{Key: key, Path: path, IsRequired: true}) }
	want := func(key, path string) { named = append(named, namedFile{Key: key, Path: path}) }
	c, _ := Settings(dir, files) // the backup of an invalid configuration is still of use
	if c == nil {
		c = &config.Config{}
	}
	require("tls.ca", cmp.Or(c.TLS.CA, filepath.Join(dir, "tls", "ca.pem")))
	require("tls.ca_key", cmp.Or(c.TLS.CAKey, filepath.Join(dir, "tls", "ca.key")))
	require("plugins.policy", c.Plugins.Policy)
	for _, file := range files {
		if filepath.Dir(file.Path) == filepath.Join(UnitsName, savedUnits[0]+".d") {
			named = append(named, filesOfDropIn(file)...)
		}
	}
	for _, file := range sharedconf.NamedFiles(c, config.ControllerDaemon) {
		named = append(named, namedFile{Key: file.Key, Path: file.Path, IsRequired: file.Key == "accounting.postgres.dsn"})
	}
	if c.Accounting.Postgres.DSN != "" {
		want("accounting.postgres.dsn", filepath.Join(c.DataDir, ".pgpass")) // the home of the controller's user
	}
	if c.Backup.PublicKeyFile == "" {
		want("join_dir", filepath.Join(cmp.Or(c.JoinDir, filepath.Join(dir, "join")), PublicKeyName))
	}
	want("backup.public_key_file", c.Backup.PublicKeyFile)
	for _, command := range c.Commands {
		named = append(named, filesOfCommand("command."+command.Name, command.Argv)...)
	}
	named = append(named, filesOfCommand("backup.pipe", []string{c.Backup.Pipe})...)
	want("reconfigure.slurm_conf", c.Reconfigure.SlurmConf)
	want("web.cert", c.Web.Cert)
	want("web.key", c.Web.Key)
	want("web.ca", c.Web.CA)
	want("web.oidc_secret_file", c.Web.OIDCSecretFile)
	want("web.jwt_key_file", c.Web.JWTKeyFile)
	want("web.node_cert", c.Web.NodeCert)
	want("web.node_key", c.Web.NodeKey)
	for i := range named {
		named[i].Path = filepath.Clean(named[i].Path)
	}
	return slices.DeleteFunc(named, func(file namedFile) bool { return !filepath.IsAbs(file.Path) })
}

var interpreter = regexp.MustCompile(`^(env|(ba|da|k|z)?sh|(python|perl|ruby|lua)[\d.]*)$`)

// filesOfCommand returns the words of a command line, also those of a shell's command within it. The first is a program, and
// so is the first operand of an interpreter.
func filesOfCommand(key string, argv []string) (named []namedFile) {
	isProgram := true
	for word := range strings.FieldsFuncSeq(strings.Join(argv, " "), func(r rune) bool { return strings.ContainsRune(" \t\n'\"`;|&()", r) }) {
		if strings.HasPrefix(word, "-") || strings.Contains(word, "=") {
			continue
		}
		named = append(named, namedFile{Key: key, Path: word, IsOperand: !isProgram})
		isProgram = interpreter.MatchString(filepath.Base(word))
	}
	for _, path := range argv { // it may have a space
		if filepath.IsAbs(path) && strings.Contains(path, " ") {
			named = append(named, namedFile{Key: key, Path: path, IsOperand: true})
		}
	}
	return named
}

// fileVariable matches the settings of a unit that name a file of variables, or one of the database's client.
var fileVariable = regexp.MustCompile(`\b(EnvironmentFile|PG(?:PASSFILE|SERVICEFILE|SSLKEY|SSLCERT|SSLROOTCERT))=["']?(-?)(/[^\s"']+)`)

func filesOfDropIn(dropIn File) (named []namedFile) {
	for line := range strings.Lines(string(dropIn.Contents)) {
		if !strings.HasPrefix(strings.TrimSpace(line), "Environment") {
			continue
		}
		for _, found := range fileVariable.FindAllStringSubmatch(line, -1) {
			key, isOptional, path := found[1], found[2] != "", found[3]
			named = append(named, namedFile{Key: key + " of " + savedUnits[0], Path: path, IsRequired: !isOptional})
		}
	}
	return named
}
