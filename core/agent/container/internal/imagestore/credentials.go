package imagestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
	"unicode"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"

	"github.com/rowelhq/rowel/core/inputfile"
)

// credentialTimeout bounds a credential helper, and a command in enroot's file.
const credentialTimeout = time.Minute

// credentialsFor returns the user's credentials for a registry, enroot's before Docker's, or none. Its errors quote
// neither the files nor the output of programs.
func credentialsFor(ctx context.Context, r reference, repository name.Repository) (authn.AuthConfig, error) {
	ctx, cancel := context.WithTimeout(ctx, credentialTimeout)
	defer cancel()
	found, err := enrootCredentials(ctx, r)
	if err == nil && found == (authn.AuthConfig{}) {
		found, err = dockerCredentials(ctx, repository)
	}
	if err == nil && r.user != "" && found.Username != r.user {
		return authn.AuthConfig{}, fmt.Errorf("there are no credentials of the user %.80q", r.user)
	}
	return found, err
}

func dockerCredentials(ctx context.Context, repository name.Repository) (authn.AuthConfig, error) {
	answer := make(chan *authn.AuthConfig, 1)
	go func() { // the library cannot interrupt a helper
		defer close(answer)
		if found, err := authn.DefaultKeychain.Resolve(repository); err == nil {
			config, _ := found.Authorization()
			answer <- config
		}
	}()
	select {
	case config := <-answer:
		if config == nil {
			return authn.AuthConfig{}, errors.New("the config.json of Docker is invalid, or its credential helper failed")
		}
		return *config, nil
	case <-ctx.Done():
		return authn.AuthConfig{}, errors.New("the credential helper of Docker did not answer")
	}
}

func enrootCredentials(ctx context.Context, r reference) (none authn.AuthConfig, _ error) {
	config := cmp.Or(os.Getenv("XDG_CONFIG_HOME"), os.Getenv("HOME")+"/.config")
	path := filepath.Join(cmp.Or(os.Getenv("ENROOT_CONFIG_PATH"), config+"/enroot"), ".credentials")
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return none, nil
	}
	if err != nil {
		return none, err
	}
	defer file.Close()
	text, err := io.ReadAll(inputfile.Text(io.LimitReader(file, 1<<20)))
	if err != nil {
		return none, err
	}
	if problem := inputfile.CheckLines(text); problem != nil {
		return none, fmt.Errorf("%s: %w", path, problem)
	}
	entry, found := findLogin(parseNetrc(string(text)), r)
	if !found || !entry.expands {
		return authn.AuthConfig{Username: entry.login, Password: entry.password}, nil
	}
	info, err := file.Stat()
	if err != nil || !trusted(info) || info.Mode()&0o002 != 0 {
		return none, fmt.Errorf("%s is not expanded because another user can change it", path)
	}
	password, err := expand(ctx, entry.password)
	if err != nil || password == "" {
		return none, fmt.Errorf("the password on line %d of %s expands to nothing", entry.line, path)
	}
	return authn.AuthConfig{Username: entry.login, Password: password}, nil
}

// netrcEntry is a machine of enroot's credentials file.
type netrcEntry struct {
	machine, login string
	password       string
	expands        bool // the password starts with $, and is the rest of its line
	line           int  // of the password
}

// parseNetrc skips what it does not understand, and the default entry: no password goes to an unnamed registry.
func parseNetrc(text string) (entries []netrcEntry) {
	current, keyword := &netrcEntry{}, ""
	for n, line := range strings.Split(text, "\n") {
		for line = strings.TrimSpace(line); line != "" && (keyword != "" || line[0] != '#'); {
			word, rest := netrcWord(line)
			switch keyword {
			case "machine":
				entries = append(entries, netrcEntry{machine: strings.ToLower(word)})
				current = &entries[len(entries)-1]
			case "login":
				current.login = word
			case "password":
				if current.expands = line[0] == '$'; current.expands {
					word, rest = line, ""
				}
				current.password, current.line = word, n+1
			}
			if keyword == "" && word == "default" {
				current = &netrcEntry{}
			}
			if keyword != "" || !slices.Contains([]string{"machine", "login", "password", "account"}, word) {
				word = ""
			}
			keyword, line = word, strings.TrimSpace(rest)
		}
	}
	return entries
}

// netrcWord cuts the first word, which may be in double quotes.
func netrcWord(line string) (word, rest string) {
	if word, rest, closed := strings.Cut(line[1:], `"`); line[0] == '"' && closed {
		return word, rest
	}
	if end := strings.IndexFunc(line, unicode.IsSpace); end >= 0 {
		return line[:end], line[end:]
	}
	return line, ""
}

// findLogin prefers a machine with the registry's port to one without.
func findLogin(entries []netrcEntry, r reference) (netrcEntry, bool) {
	machines := []string{r.registry, hostname(r.registry)}
	if r.registry == dockerHub {
		machines = append([]string{"auth.docker.io"}, hubAliases...)
	}
	for _, machine := range machines {
		for _, entry := range entries {
			if entry.machine == machine && entry.login != "" && entry.password != "" && (r.user == "" || r.user == entry.login) {
				return entry, true
			}
		}
	}
	return netrcEntry{}, false
}

// expand has the shell expand a password, as enroot does. It passes through pipes, because other users can read a
// command line.
func expand(ctx context.Context, words string) (string, error) {
	shell := exec.CommandContext(ctx, "/bin/sh")
	shell.Stdin = strings.NewReader("{ set -f; set -- " + words + "\nprintf %s \"$*\"; } </dev/null\n")
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	shell.Cancel = func() error { return syscall.Kill(-shell.Process.Pid, syscall.SIGKILL) }
	shell.WaitDelay = time.Second
	password, err := shell.Output()
	return string(password), err
}
