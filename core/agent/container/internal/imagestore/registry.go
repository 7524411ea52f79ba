package imagestore

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	registryhttp "github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"github.com/rowelhq/rowel/core"
)

const (
	maxConfigBytes = 16 << 20
	maxLayers      = 512
	maxIndexDepth  = 4
)

// registry is one location of an image.
type registry struct {
	reference  reference
	repository name.Repository
	transport  *transport

	credentials *authn.AuthConfig // nil: not looked up yet
	noLogin     error             // why there are none; a public image needs none
}

func newRegistry(r reference, t *transport) (*registry, error) {
	var options []name.Option
	if isLoopback(r.registry) {
		options = append(options, name.Insecure)
	}
	host, err := name.NewRegistry(r.registry, options...)
	return &registry{reference: r, repository: host.Repo(r.repository), transport: t}, err
}

// client returns a new one each time, because it remembers a failure to connect.
func (r *registry) client(ctx context.Context) (*remote.Puller, error) {
	if r.credentials == nil {
		found, err := credentialsFor(ctx, r.reference, r.repository)
		r.credentials, r.noLogin = &found, err
	}
	login := authn.Anonymous
	if *r.credentials != (authn.AuthConfig{}) {
		login = authn.FromConfig(*r.credentials)
	}
	return remote.NewPuller(remote.WithAuth(login), remote.WithTransport(r.transport), remote.WithUserAgent("rowel"),
		remote.WithJobs(parallelLayers), remote.WithRetryPredicate(func(error) bool { return false })) // the transport retries
}

func (r *registry) resolve(ctx context.Context) (string, error) {
	client, err := r.client(ctx)
	if err != nil {
		return "", err
	}
	tag := r.repository.Tag(r.reference.tag)
	head, err := client.Head(ctx, tag) // Docker Hub's rate limit does not count these
	if err == nil && isDigest(head.Digest.String()) {
		return head.Digest.String(), nil
	}
	refusal, refused := errors.AsType[*registryhttp.Error](err)
	if _, unanswered := errors.AsType[*url.Error](err); unanswered || refused && refusal.StatusCode >= 500 {
		return "", r.explain(err)
	}
	found, err := client.Get(ctx, tag)
	if err != nil {
		return "", r.explain(err)
	}
	if !isDigest(found.Digest.String()) {
		return "", core.Errorf(core.Invalid, "invalid digest from registry %s", r.reference.registry)
	}
	return found.Digest.String(), nil
}

func (r *registry) fetch(ctx context.Context, digest string, b *build) error {
	client, err := r.client(ctx)
	if err != nil {
		return err
	}
	manifest, err := r.manifest(ctx, client, digest, b.architecture)
	if err != nil {
		return err
	}
	var text bytes.Buffer
	if err := r.download(ctx, client, manifest.Config, &text); err != nil {
		return err
	}
	config, err := v1.ParseConfigFile(&text)
	if err != nil {
		return core.Errorf(core.Invalid, "corrupt image configuration: %w", err)
	}
	blobs := make([]blob, len(manifest.Layers))
	for i, layer := range manifest.Layers {
		blobs[i] = blob{layer.Size, func(ctx context.Context, to io.Writer) error { return r.download(ctx, client, layer, to) }}
	}
	return b.load(ctx, config, blobs)
}

// manifest returns the image with a digest, or the one for an architecture if that is an index.
func (r *registry) manifest(ctx context.Context, client *remote.Puller, digest, architecture string) (*v1.Manifest, error) {
	for range maxIndexDepth {
		found, err := client.Get(ctx, r.repository.Digest(digest))
		if err != nil {
			return nil, r.explain(err)
		}
		index, err := v1.ParseIndexManifest(bytes.NewReader(found.Manifest))
		if err != nil || len(index.Manifests) == 0 {
			return parseManifest(found.Manifest)
		}
		if digest, err = choosePlatform(index.Manifests, architecture); err != nil {
			return nil, err
		}
	}
	return nil, core.Errorf(core.Invalid, "corrupt image: more than %d nested indexes", maxIndexDepth)
}

func parseManifest(text []byte) (*v1.Manifest, error) {
	m, err := v1.ParseManifest(bytes.NewReader(text))
	switch {
	case err != nil:
		return nil, core.Errorf(core.Invalid, "corrupt image manifest: %w", err)
	case m.SchemaVersion != 2:
		return nil, core.Errorf(core.Invalid, "unsupported manifest schema %d: push the image again with a current tool", m.SchemaVersion)
	case !m.Config.MediaType.IsConfig():
		return nil, core.Errorf(core.Invalid, "not a container image: its type is %.100q", m.Config.MediaType)
	case m.Config.Size > maxConfigBytes || len(m.Layers) > maxLayers:
		return nil, core.Errorf(core.Invalid, "image too large: the limits are %d layers and %s of configuration",
			maxLayers, formatSize(maxConfigBytes))
	case slices.ContainsFunc(m.Layers, func(d v1.Descriptor) bool { return d.Size < 0 || d.Size > 1<<50 }):
		return nil, core.Errorf(core.Invalid, "corrupt image manifest: invalid layer size")
	}
	return m, nil
}

// choosePlatform returns the digest of an architecture's baseline variant, which runs on every node that may share the
// cache. For 32-bit ARM that is v7.
func choosePlatform(images []v1.Descriptor, architecture string) (string, error) {
	var fit []v1.Descriptor
	var others []string
	for _, d := range images {
		if p := d.Platform; p == nil || p.OS == "linux" && p.Architecture == architecture {
			fit = append(fit, d)
		} else if p.OS != "unknown" { // that is an attestation
			others = append(others, p.String())
		}
	}
	if len(fit) == 0 {
		return "", core.Errorf(core.Invalid, "wrong architecture: the image is not for linux/%s, only for %.40q",
			architecture, others[:min(len(others), 16)])
	}
	rank := func(d v1.Descriptor) string {
		switch {
		case d.Platform == nil:
			return "~"
		case architecture == "arm" && d.Platform.Variant == "v7":
			return ""
		}
		return cmp.Or(d.Platform.Variant, "v")
	}
	return slices.MinFunc(fit, func(a, b v1.Descriptor) int { return cmp.Compare(rank(a), rank(b)) }).Digest.String(), nil
}

// download copies a blob. The library verifies the digest at its end.
func (r *registry) download(ctx context.Context, client *remote.Puller, d v1.Descriptor, to io.Writer) error {
	layer, err := client.Layer(ctx, r.repository.Digest(d.Digest.String()))
	if err != nil {
		return r.explain(err)
	}
	body, err := layer.Compressed()
	if err != nil {
		return r.explain(err)
	}
	defer body.Close()
	from := &errorReader{Reader: io.LimitReader(body, d.Size+1)}
	n, err := io.CopyBuffer(to, from, make([]byte, 256<<10))
	switch {
	case err != nil && from.err == nil:
		return err
	case err != nil && n < d.Size:
		return r.explain(fmt.Errorf("blob %.19s is truncated or corrupt after %d of %d bytes: %w", d.Digest, n, d.Size, err))
	case err != nil || n != d.Size:
		return &sourceError{core.Errorf(core.Invalid, "digest mismatch: blob %s from registry %s is corrupt; push the image again",
			d.Digest, r.reference.registry)}
	}
	return nil
}

// errorReader remembers why reading failed.
type errorReader struct {
	io.Reader
	err error
}

func (r *errorReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err != io.EOF {
		r.err = err
	}
	return n, err
}

// explain words a failed request. It leaves out URLs, bodies and credentials: the text goes to the job's output.
func (r *registry) explain(err error) error {
	kind, text, remedy := core.Unavailable, err.Error(), "check the name, the network and https_proxy, or retry later"
	request, failed := errors.AsType[*url.Error](err)
	if failed {
		text = request.Err.Error()
	}
	c := r.credentials
	secrets := []string{
		c.Password, c.Auth, c.IdentityToken, c.RegistryToken, base64.StdEncoding.EncodeToString([]byte(c.Username + ":" + c.Password)),
	}
	if untrusted, is := errors.AsType[*tls.CertificateVerificationError](err); is {
		kind, text, remedy = core.Denied, untrusted.Error(), "add its CA to containers.ca_files"
	} else if limit, is := errors.AsType[rateLimitError](err); is {
		text, remedy = limit.Error(), "retry later, log in to the registry, or use a mirror"
	} else if stall, is := errors.AsType[stallError](err); is {
		text = stall.Error()
	} else if refusal, is := errors.AsType[*registryhttp.Error](err); is {
		kind, text, remedy = r.explainStatus(refusal)
		if refusal.Request != nil {
			_, token, _ := strings.Cut(refusal.Request.Header.Get("Authorization"), " ")
			secrets = append(secrets, token)
		}
	} else if !failed && strings.Contains(text, "does not match requested digest") { // the library has no type for it
		kind, text, remedy = core.Invalid, "digest mismatch: the manifest is corrupt", "push the image again"
	}
	for _, secret := range secrets {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "***")
		}
	}
	text, _, _ = strings.Cut(text, "\n")
	return &sourceError{core.Errorf(kind, "registry %s: %.400s; %s", r.reference.registry, printable(text), remedy)}
}

func (r *registry) explainStatus(refusal *registryhttp.Error) (kind core.Kind, text, remedy string) {
	text = fmt.Sprint("HTTP ", refusal.StatusCode)
	if len(refusal.Errors) > 0 {
		text += ", " + refusal.Errors[0].Message
	}
	switch refusal.StatusCode {
	case http.StatusUnauthorized, http.StatusForbidden:
		remedy = "check the name, and your credentials in ~/.docker/config.json or ~/.config/enroot/.credentials"
		if r.noLogin != nil {
			remedy = r.noLogin.Error()
		}
		return core.Denied, "access denied (" + text + ")", remedy
	case http.StatusNotFound:
		return core.NotFound, "image not found (" + text + ")", "check the name and the tag or digest"
	}
	return core.Unavailable, "request failed (" + text + ")", "retry later"
}
