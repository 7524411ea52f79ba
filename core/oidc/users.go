package oidc

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/internal/bounded"
)

// maxUserMapBytes is enough for 200,000 users.
const maxUserMapBytes = 16 << 20

// account returns the account for the provider's name of a user.
func (p *Provider) account(name string) (string, error) {
	if p.config.UserDomain == "" && p.config.UserMapFile == "" {
		return name, nil
	}
	accounts, err := p.users.current()
	if err != nil {
		return "", core.Errorf(core.Unavailable, "%w", err)
	}
	if account, listed := accounts[foldAddress(name)]; listed {
		return account, nil
	}
	if p.config.UserDomain == "" {
		return "", core.Errorf(core.Denied, "not authenticated: %.80q has no account here; an administrator can add it to oidc.user_map_file", name)
	}
	account, inDomain := strings.CutSuffix(foldAddress(name), foldAddress("@"+p.config.UserDomain))
	if !inDomain || account == "" || strings.Contains(account, "@") {
		return "", core.Errorf(core.Denied, "not authenticated: %.80q is not of the form NAME@%s; sign in with an account of that domain",
			name, p.config.UserDomain)
	}
	return account, nil
}

// foldAddress puts a name with a domain in lower case; others, such as a subject, are case-sensitive. It changes only
// ASCII, because Unicode would turn other users' letters, such as the Kelvin sign, into ASCII.
func foldAddress(name string) string {
	if !strings.Contains(name, "@") {
		return name
	}
	folded := []byte(name)
	for i, c := range folded {
		if 'A' <= c && c <= 'Z' {
			folded[i] += 'a' - 'A'
		}
	}
	return string(folded)
}

// CheckUserMap returns an error if Config.UserMapFile is set and is unreadable or invalid.
func (p *Provider) CheckUserMap() error {
	_, err := p.users.current()
	return err
}

// userMap follows a file. While that is invalid no user is mapped, because the edit may have been meant to remove one.
type userMap struct {
	path string // empty: none
	file bounded.Gate

	mu       sync.Mutex
	read     os.FileInfo       // guarded by mu; nil: not yet
	accounts map[string]string // guarded by mu; replaced, never changed
}

func newUserMap(path string) *userMap {
	return &userMap{path: path, file: bounded.Gate{Resource: "oidc.user_map_file", Limit: 3 * time.Second}}
}

func (m *userMap) current() (map[string]string, error) {
	if m.path == "" {
		return nil, nil
	}
	return bounded.Call(context.Background(), &m.file, m.readIfChanged)
}

func (m *userMap) readIfChanged() (map[string]string, error) {
	info, err := os.Stat(m.path)
	if err != nil {
		return nil, fmt.Errorf("oidc.user_map_file: %w", err)
	}
	m.mu.Lock()
	read, accounts := m.read, m.accounts
	m.mu.Unlock()
	if read != nil && os.SameFile(read, info) && read.ModTime().Equal(info.ModTime()) && read.Size() == info.Size() {
		return accounts, nil
	}
	text, err := inputfile.ReadText(m.path, maxUserMapBytes)
	if err != nil {
		return nil, fmt.Errorf("oidc.user_map_file: %w", err)
	}
	if accounts, err = parseUserMap(text); err != nil {
		return nil, fmt.Errorf("oidc.user_map_file %s: %w", m.path, err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.read, m.accounts = info, accounts
	return accounts, nil
}

// parseUserMap reads lines of the form NAME ACCOUNT. Its errors quote no name, because users see them.
func parseUserMap(text []byte) (map[string]string, error) {
	if problem := inputfile.CheckLines(text); problem != nil {
		return nil, problem
	}
	accounts := map[string]string{}
	for i, line := range strings.Split(string(text), "\n") {
		fields := strings.Fields(line)
		if len(fields) == 0 || fields[0][0] == '#' {
			continue
		}
		if len(fields) < 2 || len(fields) > 2 && fields[2][0] != '#' || fields[1][0] == '#' ||
			strings.ContainsFunc(fields[0]+fields[1], func(r rune) bool { return r < ' ' || r > '~' || strings.ContainsRune(`",;`, r) }) {
			return nil, fmt.Errorf("line %d: write the provider's name, a space and the account, in ASCII and without quotes or commas", i+1)
		}
		name := foldAddress(fields[0])
		if earlier, listed := accounts[name]; listed && earlier != fields[1] {
			return nil, fmt.Errorf("line %d: an earlier line gives this name another account; remove one of them", i+1)
		}
		accounts[name] = fields[1]
	}
	return accounts, nil
}
