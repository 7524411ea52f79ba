package pluginsource

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/rowelhq/rowel/core"
)

// The Wasm OCI artifact layout of the CNCF. It allows only one layer, so the signature is an annotation of the manifest.
const (
	configType types.MediaType = "application/vnd.wasm.config.v0+json"
	layerType  types.MediaType = "application/wasm"

	// configFormat has a fixed time, so that equal artifacts have equal digests.
	configFormat = `{"created":"1970-01-01T00:00:00Z","architecture":"wasm","os":"wasip1","layerDigests":["sha256:%s"]}`

	signatureAnnotation = "com.github.rowelhq.rowel.minisign"
	titleAnnotation     = "org.opencontainers.image.title"
)

// parseReference reads oci://REGISTRY/NAME with a tag or a digest. There is no default registry.
func parseReference(source, defaultTag string) (name.Reference, error) {
	text, isOCI := strings.CutPrefix(source, "oci://")
	options := []name.Option{name.WithDefaultRegistry(""), name.WithDefaultTag(defaultTag)}
	host, _, _ := strings.Cut(text, "/")
	if address, err := netip.ParseAddrPort(host); err == nil && address.Addr().IsLoopback() {
		options = append(options, name.Insecure) // the library allows plain HTTP only for 127.0.0.1
	}
	ref, err := name.ParseReference(text, options...)
	if !isOCI || err != nil || ref.Context().RegistryStr() == "" || ref.Identifier() == "" {
		return nil, core.Errorf(core.Invalid, "invalid OCI reference: use oci://REGISTRY/NAME:TAG or oci://REGISTRY/NAME@sha256:HEX, "+
			"with a lower-case NAME and a dot or a port in REGISTRY")
	}
	return ref, nil
}

// connect returns the options of all requests to a registry, and a function that closes the connections.
func connect(ctx context.Context, to name.Repository) (_ []remote.Option, done func(), _ error) {
	credentials, err := authn.Resolve(ctx, authn.DefaultKeychain, to)
	if err != nil {
		return nil, nil, core.Errorf(core.Invalid, "read the registry credentials: %w", err)
	}
	connections := newTransport()
	options := []remote.Option{remote.WithContext(ctx), remote.WithAuth(credentials), remote.WithTransport(connections)}
	return options, connections.CloseIdleConnections, nil
}

// registryError gives a registry's refusal its kind and remedy.
func registryError(ref name.Reference, err error) error {
	var refusal *transport.Error
	if !errors.As(err, &refusal) {
		return err
	}
	kind, text := kindOfStatus(refusal.StatusCode), fmt.Sprint("HTTP ", refusal.StatusCode)
	if len(refusal.Errors) > 0 {
		text += fmt.Sprintf(" %.200q", refusal.Errors[0].Message)
	}
	switch kind {
	case core.Denied:
		text += ": check the name, or run docker login or podman login " + ref.Context().RegistryStr()
	case core.Invalid:
		text += ": check the name and the tag"
	}
	return core.Errorf(kind, "the registry answered %s", text)
}

func pull(ctx context.Context, source string) (_ Artifact, err error) {
	ref, err := parseReference(source, "")
	if err != nil {
		return Artifact{}, err
	}
	options, done, err := connect(ctx, ref.Context())
	if err != nil {
		return Artifact{}, err
	}
	defer done()
	defer func() { err = registryError(ref, err) }()
	manifest, module, err := getManifest(ref, options)
	if err != nil {
		return Artifact{}, err
	}
	artifact := Artifact{Signature: manifest.Annotations[signatureAnnotation]}
	if artifact.Module, err = getBlob(ref, module, core.MaxPluginBytes, options); err != nil {
		return Artifact{}, err
	}
	for _, layer := range manifest.Layers { // as "oras push" stores a second file
		if artifact.Signature == "" && layer.Annotations[titleAnnotation] == module.Annotations[titleAnnotation]+signatureSuffix {
			signature, err := getBlob(ref, layer, core.MaxPluginTextBytes, options)
			return Artifact{artifact.Module, string(signature)}, err
		}
	}
	return artifact, nil
}

// getManifest returns a manifest and its only WebAssembly layer.
func getManifest(ref name.Reference, options []remote.Option) (*v1.Manifest, v1.Descriptor, error) {
	found, err := remote.Get(ref, options...)
	if err != nil {
		return nil, v1.Descriptor{}, err
	}
	manifest, err := v1.ParseManifest(bytes.NewReader(found.Manifest))
	if err != nil {
		return nil, v1.Descriptor{}, core.Errorf(core.Invalid, "invalid manifest: %w", err)
	}
	modules := slices.DeleteFunc(slices.Clone(manifest.Layers), func(layer v1.Descriptor) bool {
		return layer.MediaType != layerType && !strings.HasSuffix(string(layer.MediaType), "+wasm") &&
			!strings.HasSuffix(layer.Annotations[titleAnnotation], ".wasm")
	})
	if len(modules) != 1 {
		return nil, v1.Descriptor{}, core.Errorf(core.Invalid, "not a plugin: it has %d WebAssembly layers; publish one with rowel plugin push",
			len(modules))
	}
	return manifest, modules[0], nil
}

// getBlob returns a layer's bytes, which the library verifies against their digest.
func getBlob(ref name.Reference, layer v1.Descriptor, limit int64, options []remote.Option) ([]byte, error) {
	if layer.Size > limit {
		return nil, errTooLarge(limit)
	}
	blob, err := remote.Layer(ref.Context().Digest(layer.Digest.String()), options...)
	if err != nil {
		return nil, err
	}
	content, err := blob.Compressed() // as it is stored
	if err != nil {
		return nil, err
	}
	defer content.Close()
	return readAtMost(content, limit)
}

// Pushed says where an artifact was published.
type Pushed struct {
	Source string // oci://REGISTRY/NAME:TAG
	Digest string // of the manifest
}

// CheckTarget returns an Invalid error if Push would refuse the syntax of a target.
func CheckTarget(target string) error {
	_, err := parseTarget(target, "any")
	return err
}

func parseTarget(target, version string) (name.Reference, error) {
	ref, err := parseReference(target, strings.ReplaceAll(version, "+", "_")) // a tag has no '+'
	if _, tagged := ref.(name.Tag); err != nil || !tagged {
		return nil, core.Errorf(core.Invalid, "invalid target %.200q: use oci://REGISTRY/NAME or oci://REGISTRY/NAME:TAG, "+
			"with a lower-case NAME and a dot or a port in REGISTRY", redacted(target))
	}
	return ref, nil
}

// Push publishes an artifact. The default tag is the plugin's version. Unless replace is set, a tag that has another
// module is a Conflict.
func Push(ctx context.Context, target string, plugin core.PluginRef, artifact Artifact, replace bool) (Pushed, error) {
	ref, err := parseTarget(target, plugin.Version)
	if err != nil {
		return Pushed{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	pushed := Pushed{Source: "oci://" + ref.Name()}
	if pushed.Digest, err = push(ctx, ref, plugin, artifact, replace); err != nil {
		return Pushed{}, transferError("push", pushed.Source, registryError(ref, err))
	}
	return pushed, nil
}

func push(ctx context.Context, ref name.Reference, plugin core.PluginRef, artifact Artifact, replace bool) (digest string, _ error) {
	options, done, err := connect(ctx, ref.Context())
	if err != nil {
		return "", err
	}
	defer done()
	// An error here is usually a new tag. Any other shows again in the upload.
	if old, module, err := getManifest(ref, options); err == nil && !replace {
		if module.Digest.Hex != artifact.SHA256() {
			return "", core.Errorf(core.Conflict, "the tag has another module (sha256 %s), which specifications may pin: "+
				"use a new version or tag, or give --force", module.Digest.Hex)
		}
		artifact.Signature = cmp.Or(artifact.Signature, old.Annotations[signatureAnnotation])
	}
	config, err := putBlob(ref, fmt.Appendf(nil, configFormat, artifact.SHA256()), configType, options)
	if err != nil {
		return "", err
	}
	module, err := putBlob(ref, artifact.Module, layerType, options)
	if err != nil {
		return "", err
	}
	module.Annotations = map[string]string{titleAnnotation: plugin.Name + ".wasm"}
	manifest := v1.Manifest{
		SchemaVersion: 2, MediaType: types.OCIManifestSchema1, Config: config, Layers: []v1.Descriptor{module},
		Annotations: map[string]string{"org.opencontainers.image.version": plugin.Version},
	}
	if artifact.Signature != "" {
		manifest.Annotations[signatureAnnotation] = artifact.Signature
	}
	text, err := json.Marshal(manifest)
	if err != nil {
		return "", err
	}
	return "sha256:" + Artifact{Module: text}.SHA256(), remote.Put(ref, rawManifest(text), options...)
}

func putBlob(ref name.Reference, content []byte, kind types.MediaType, options []remote.Option) (v1.Descriptor, error) {
	layer := static.NewLayer(content, kind)
	digest, err := layer.Digest()
	if err == nil {
		err = remote.WriteLayer(ref.Context(), layer, options...)
	}
	return v1.Descriptor{MediaType: kind, Size: int64(len(content)), Digest: digest}, err
}

// rawManifest is an OCI manifest for remote.Put.
type rawManifest []byte

func (m rawManifest) RawManifest() ([]byte, error)        { return m, nil }
func (m rawManifest) MediaType() (types.MediaType, error) { return types.OCIManifestSchema1, nil }
