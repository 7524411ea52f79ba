// Package pluginsource reads a plugin's module and signature from a file, a URL or an OCI registry, and publishes them
// to a registry. Only commands use it: controllers and agents download nothing.
package pluginsource

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
)

// transferTimeout bounds one download or upload, with all its requests.
const transferTimeout = 5 * time.Minute

// signatureSuffix turns the name of a module into that of its signature.
const signatureSuffix = ".minisig"

// Artifact is a module with its signature.
type Artifact struct {
	Module    []byte
	Signature string // in minisign format; empty: not signed
}

// SHA256 returns the checksum of the module, in hex.
func (a Artifact) SHA256() string { return fmt.Sprintf("%x", sha256.Sum256(a.Module)) }

// IsRemote reports whether a source is not a path.
func IsRemote(source string) bool { return strings.Contains(source, "://") }

// Fetch reads an artifact. A relative path is relative to dir. The module must have the checksum pin, which can be
// empty only for a source with a digest. The error is Unavailable if a retry may help.
func Fetch(ctx context.Context, source, dir, pin string) (artifact Artifact, err error) {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	switch scheme, _, remote := strings.Cut(source, "://"); {
	case !remote:
		if !filepath.IsAbs(source) {
			source = filepath.Join(dir, source)
		}
		artifact, err = readFile(source)
	case scheme == "oci":
		artifact, err = pull(ctx, source)
	case scheme == "https" || scheme == "http":
		artifact, err = download(ctx, source)
	default:
		err = core.Errorf(core.Invalid, "unsupported scheme: use a path, https://, http:// or oci://")
	}
	if err != nil {
		return Artifact{}, transferError("fetch", source, err)
	}
	switch got := artifact.SHA256(); {
	case pin == "" && !core.PinsItself(source):
		return Artifact{}, core.Errorf(core.Invalid, "%s is not pinned: it has SHA-256 %s; if that is the expected module, add --sha256 %[2]s",
			redacted(source), got)
	case pin != "" && pin != got:
		return Artifact{}, core.Errorf(core.Invalid, "checksum mismatch: %s has SHA-256 %s, not %.80s: check the source, or correct sha256",
			redacted(source), got, pin)
	}
	return artifact, nil
}

func readFile(path string) (Artifact, error) {
	module, err := inputfile.Read(path, core.MaxPluginBytes)
	if err != nil {
		return Artifact{}, core.Errorf(core.Invalid, "%w", cmp.Or(errors.Unwrap(err), err)) // the caller names the path
	}
	signature, err := ReadSignature("", path)
	return Artifact{module, signature}, err
}

// ReadSignature reads the signature at path, or by default MODULE.minisig. It returns "" if the default file does not
// exist.
func ReadSignature(path, module string) (string, error) {
	text, err := inputfile.ReadSmallText(cmp.Or(path, module+signatureSuffix))
	if path == "" && errors.Is(err, os.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", core.Errorf(core.Invalid, "read the signature: %w", err)
	}
	return string(text), nil
}

// transferError names the source of an error. One without a kind comes from the network.
func transferError(verb, source string, err error) error {
	if kind := core.KindOf(err); kind != core.Internal && !errors.Is(err, context.DeadlineExceeded) {
		return core.Errorf(kind, "%s %s: %w", verb, redacted(source), err)
	}
	if request := (*url.Error)(nil); errors.As(err, &request) {
		err = request.Err
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = errors.New("timed out")
	}
	return core.Errorf(core.Unavailable, "%s %s: %.300s; check the address, and HTTPS_PROXY or SSL_CERT_FILE if this machine needs them",
		verb, redacted(source), strings.Join(strings.Fields(err.Error()), " "))
}

// redacted returns a source without the password and the query, which may hold a token.
func redacted(source string) string {
	address, err := url.Parse(source)
	if err != nil || address.Host == "" {
		return source
	}
	address.RawQuery = ""
	return address.Redacted()
}

func errTooLarge(limit int64) error {
	return core.Errorf(core.Invalid, "file too large: larger than the limit of %d bytes", limit)
}
