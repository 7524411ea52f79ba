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
		return address.parameters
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

// dsnURL is a DSN in the form of a URL.
type dsnURL struct {
	public     string     // as written, without the password and the query
	parameters url.Values // of the query, and the password
}

// dsnURLPattern follows libpq, which unlike net/url accepts several hosts and the directory of a socket. Its groups are the
// scheme, the user, the password, the hosts with the database, and the query. It does not match where an unencoded / or @ of
// a password would make libpq take a part of that for a port or a host.
var dsnURLPattern = sync.OnceValue(func() *regexp.Regexp {
	const host = `(?:\[[^\]@/]+\]|[^:/?,@\[]*)(?::\d*)?`
	return regexp.MustCompile(`^(postgres(?:ql)?://)(?:([^:@/?]*)(?::([^@/]*))?@)?(` + host + `(?:,` + host + `)*(?:/[^?]*)?)(?:\?(.*))?$`)
})

// url returns nil for a DSN of keywords and values, and for an invalid URL.
func (p Postgres) url() *dsnURL {
	found := dsnURLPattern().FindStringSubmatch(p.DSN)
	if found == nil {
		return nil
	}
	scheme, user, password, location, query := found[1], found[2], found[3], found[4], found[5]
	if user != "" {
		user += "@"
	}
	pairs := strings.FieldsFunc(query, func(r rune) bool { return r == '&' })
	if password != "" {
		pairs = slices.Insert(pairs, 0, "password="+password)
	}
	address := &dsnURL{public: scheme + user + location, parameters: url.Values{}}
	for _, pair := range pairs {
		encodedName, encodedValue, hasValue := strings.Cut(pair, "=")
		name, badName := url.PathUnescape(strings.Trim(encodedName, " ")) // a + is no space
		value, badValue := url.PathUnescape(strings.Trim(encodedValue, " "))
		if !hasValue || badName != nil || badValue != nil {
			return nil
		}
		address.parameters.Set(name, value)
	}
	return address
}

func (p Postgres) isInvalidURL() bool { return strings.Contains(p.DSN, "://") && p.url() == nil }

// HasSecret reports whether the DSN contains a password, or cannot be read and so may.
func (p Postgres) HasSecret() bool {
	return p.isInvalidURL() || p.parameters().Has("password") || p.parameters().Has("sslpassword")
}

// WithPassfile returns a DSN that names a file in place of its password, and the contents of that file. They are empty
// if it has no password.
func (p Postgres) WithPassfile(path string) (_ Postgres, contents string) {
	parameters := p.parameters()
	if !parameters.Has("password") || p.isInvalidURL() {
		return p, ""
	}
	contents = "*:*:*:*:" + strings.NewReplacer(`\`, `\\`, `:`, `\:`).Replace(parameters.Get("password")) + "\n"
	if address := p.url(); address != nil {
		parameters.Del("password")
		parameters.Set("passfile", path)
		query := strings.NewReplacer("%2F", "/", "+", "%20").Replace(parameters.Encode())
		return Postgres{DSN: address.public + "?" + query}, contents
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
