package imagestore

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
)

const dockerHub = "docker.io"

// reference is the name of an image that is not a file.
type reference struct {
	engine     string // "docker" or "podman" for an image in that program's storage, which repository then names in full
	user       string // selects among the credentials
	registry   string
	repository string
	tag        string // empty with a digest
	digest     string
}

// parseReference reads [docker://][USER@][REGISTRY#]IMAGE[:TAG][@DIGEST], where a slash can replace the # as in Docker.
func parseReference(text string) (reference, error) {
	scheme, rest, hasScheme := strings.Cut(text, "://")
	switch {
	case !hasScheme:
		rest = text
	case scheme == "dockerd" || scheme == "podman":
		if !matches(`[[:alnum:]][[:alnum:]/._:@-]*`, rest) {
			return reference{}, core.Errorf(core.Invalid, "invalid image name: use %s://IMAGE[:TAG]", scheme)
		}
		return reference{engine: strings.TrimSuffix(scheme, "d"), repository: rest}, nil
	case scheme != "docker":
		return reference{}, core.Errorf(core.Invalid, "unsupported image scheme %.20q: use docker://, dockerd://, podman:// or a path", scheme)
	}
	r, err := parseRegistryName(rest)
	if err != nil {
		return r, core.Errorf(core.Invalid, "invalid image name: %w; use [USER@][REGISTRY#]IMAGE[:TAG][@sha256:DIGEST], or ./PATH for a file", err)
	}
	return r, nil
}

func parseRegistryName(text string) (r reference, _ error) {
	if at := strings.LastIndexByte(text, '@'); at >= 0 && matches(`sha\d+:[^/#]*`, text[at+1:]) {
		if text, r.digest = text[:at], text[at+1:]; !isDigest(r.digest) {
			return r, errors.New("a digest is sha256: and 64 lower-case hexadecimal digits")
		}
	}
	if at := strings.LastIndexByte(text, '@'); at >= 0 {
		if r.user, text = text[:at], text[at+1:]; r.user == "" || strings.Contains(r.user, ":") {
			return r, errors.New("USER is empty or has a password")
		}
	}
	r.registry, r.repository = dockerHub, text
	first, rest, isPath := strings.Cut(strings.Replace(text, "#", "/", 1), "/")
	if isPath && (strings.Contains(text, "#") || strings.ContainsAny(first, ".:") || first == "localhost") {
		r.registry, r.repository = canonicalRegistry(first), rest
	}
	r.repository, r.tag, _ = strings.Cut(r.repository, ":")
	if r.registry == dockerHub && !strings.Contains(r.repository, "/") {
		r.repository = "library/" + r.repository
	}
	const component = `[a-z0-9]+([._-]+[a-z0-9]+)*`
	switch {
	case !matches(`([[:alnum:]][\w.-]*|\[[[:xdigit:]:]+\])(:\d{1,5})?`, r.registry) || len(r.registry) > 255:
		return r, errors.New("REGISTRY must be HOST[:PORT]")
	case !matches(component+"(/"+component+")*", r.repository) || len(r.repository) > 255:
		return r, errors.New("IMAGE must have up to 255 lower-case letters, digits and separators")
	case strings.HasSuffix(text, ":") || r.tag != "" && !matches(`\w[\w.-]{0,127}`, r.tag):
		return r, errors.New("TAG must have 1 to 128 letters, digits, '_', '.' or '-'")
	}
	if r.tag = cmp.Or(r.tag, "latest"); r.digest != "" {
		r.tag = ""
	}
	return r, nil
}

// matches compiles its pattern when it is called, so that the start of the program does not.
func matches(pattern, text string) bool {
	return regexp.MustCompile("^(?:" + pattern + ")$").MatchString(text)
}

func isDigest(text string) bool {
	_, err := v1.NewHash(text)
	return err == nil && strings.HasPrefix(text, "sha256:")
}

// hubAliases are the names of Docker Hub.
var hubAliases = []string{dockerHub, "index.docker.io", "registry-1.docker.io", "registry.hub.docker.com"}

func canonicalRegistry(host string) string {
	if host = strings.TrimSuffix(strings.ToLower(host), ":443"); slices.Contains(hubAliases, host) {
		return dockerHub
	}
	return host
}

// String returns the full name, without the user.
func (r reference) String() string {
	switch {
	case r.engine == "docker":
		return "dockerd://" + r.repository
	case r.engine != "":
		return r.engine + "://" + r.repository
	}
	separator := "/"
	if !strings.ContainsAny(r.registry, ".:") && r.registry != "localhost" {
		separator = "#" // else it would be a namespace of Docker Hub
	}
	if r.digest != "" {
		return r.registry + separator + r.repository + "@" + r.digest
	}
	return r.registry + separator + r.repository + ":" + r.tag
}

// locations returns where the image may be pulled from, in order: its registry's mirror and the registry.
func (r reference) locations(settings containerenv.Settings) ([]reference, error) {
	var list []reference
	direct := r.permitted(settings.Registries)
	for registry, target := range settings.Mirrors {
		if canonicalRegistry(registry) != r.registry {
			continue
		}
		mirror := reference{tag: r.tag, digest: r.digest}
		mirror.registry, mirror.repository, _ = strings.Cut(target+"/"+r.repository, "/")
		if mirror.registry = canonicalRegistry(mirror.registry); direct || mirror.permitted(settings.Registries) {
			list = append(list, mirror)
		}
	}
	if direct {
		list = append(list, r)
	}
	if len(list) == 0 {
		return nil, core.Errorf(core.Denied, "registry not permitted: %s/%s; this node's containers.registries are %q",
			r.registry, r.repository, settings.Registries)
	}
	return list, nil
}

// permitted reports whether a list of HOST[:PORT][/NAMESPACE] and *.DOMAIN has the image. A nil list has all.
func (r reference) permitted(list []string) bool {
	return list == nil || slices.ContainsFunc(list, func(entry string) bool {
		host, namespace, _ := strings.Cut(entry, "/")
		host = canonicalRegistry(host)
		domain, wildcard := strings.CutPrefix(host, "*")
		return (host == r.registry || wildcard && strings.HasSuffix(r.registry, domain)) &&
			(namespace == "" || strings.HasPrefix(r.repository+"/", namespace+"/"))
	})
}

// siteNames returns the file names under which a site can offer the image.
func (r reference) siteNames() (names []string) {
	if r.tag == "" {
		return nil
	}
	name := r.registry + "/" + r.repository
	if r.registry == dockerHub {
		name = strings.TrimPrefix(r.repository, "library/")
	}
	stems := []string{fmt.Sprint(name, ":", r.tag)}
	if r.tag == "latest" {
		stems = append(stems, name)
	}
	for _, stem := range stems {
		stem = strings.NewReplacer("/", "+", ":", "+").Replace(stem)
		names = append(names, stem+".sqsh", stem+".sif")
	}
	return names
}

func hostname(registry string) string { return (&url.URL{Host: registry}).Hostname() }

func isLoopback(registry string) bool {
	address, _ := netip.ParseAddr(hostname(registry)) // a name is not one
	return address.IsLoopback() || hostname(registry) == "localhost"
}
