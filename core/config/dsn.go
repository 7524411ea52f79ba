package config

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// dsnParameter matches a parameter of a DSN in either of its forms, with the name and the value as groups.
var dsnParameter = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(\w+)\s*=\s*('(?:[^'\\]|\\.)*'|(?:[^\s\\]|\\.)*)`)
})

// parameters returns those of the DSN, which may be a URL. It has none if that is invalid.
func (p Postgres) parameters() url.Values {
	if address := p.url(); address != nil {
		all := address.Query()
		if password, given := address.User.Password(); given {
			all.Set("password", password)
		}
		return all
	}
	all := url.Values{}
	for _, found := range dsnParameter().FindAllStringSubmatch(p.DSN, -1) {
		value := found[2]
		if len(value) >= 2 && strings.HasPrefix(value, "'") {
			value = value[1 : len(value)-1]
		}
		all.Set(found[1], strings.NewReplacer(`\\`, `\`, `\'`, `'`).Replace(value))
	}
	return all
}

// url returns nil for a DSN of keywords and values.
func (p Postgres) url() *url.URL {
	if !strings.HasPrefix(p.DSN, "postgres://") && !strings.HasPrefix(p.DSN, "postgresql://") {
		return nil
	}
	address, _ := url.Parse(p.DSN)
	return address
}

// HasSecret reports whether the DSN contains a password, or cannot be read and so may.
func (p Postgres) HasSecret() bool {
	isInvalidURL := strings.Contains(p.DSN, "://") && p.url() == nil
	return isInvalidURL || p.parameters().Has("password") || p.parameters().Has("sslpassword")
}

// WithPassfile returns a DSN that names a file in place of its password, and the contents of that file. They are empty
// if it has no password.
func (p Postgres) WithPassfile(path string) (_ Postgres, contents string) {
	parameters := p.parameters()
	if !parameters.Has("password") {
		return p, ""
	}
	contents = "*:*:*:*:" + strings.NewReplacer(`\`, `\\`, `:`, `\:`).Replace(parameters.Get("password")) + "\n"
	if address := p.url(); address != nil {
		parameters.Del("password")
		parameters.Set("passfile", path)
		if address.User != nil {
			address.User = url.User(address.User.Username())
		}
		address.RawQuery = strings.NewReplacer("%2F", "/", "+", "%20").Replace(parameters.Encode())
		return Postgres{DSN: address.String()}, contents
	}
	var kept []string
	for _, found := range dsnParameter().FindAllStringSubmatch(p.DSN, -1) {
		if found[1] != "password" && found[1] != "passfile" {
			kept = append(kept, found[0])
		}
	}
	quoted := strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(path)
	return Postgres{DSN: strings.Join(append(kept, "passfile='"+quoted+"'"), " ")}, contents
}

// SecretFiles returns the files that a controller's shareable keys name, and that only controllers may get.
func (c *Config) SecretFiles() []string {
	parameters := c.Accounting.Postgres.parameters()
	files := []string{c.OIDC.UserMapFile}
	for _, name := range []string{"passfile", "sslcert", "sslkey", "sslrootcert"} {
		files = append(files, parameters.Get(name))
	}
	return slices.DeleteFunc(files, func(path string) bool { return !strings.HasPrefix(path, "/") })
}
