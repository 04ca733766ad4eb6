package api

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
)

// The names of the documents in an API description. OpenAPI documents are named by the path at
// which the server lists them, such as "openapi/v3/apis/apps/v1".
const (
	VersionName = "version"
	CoreName    = "api"
	GroupsName  = "apis"
	OpenAPIName = "openapi/v3/"
)

// aggregated is the Accept header that requests aggregated discovery. Servers before Kubernetes 1.30
// respond in the legacy format.
const aggregated = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json"

// getter returns the response to a GET request.
type getter = func(ctx context.Context, path, accept string) ([]byte, error)

// Describe fetches an API server's version, discovery and OpenAPI documents with get, and packs
// them into an archive for [ReadDocument]. It skips the OpenAPI documents of custom resources,
// because their CRDs contain the schemas.
func Describe(ctx context.Context, get getter) ([]byte, error) {
	documents := map[string][]byte{}
	for name, accept := range map[string]string{VersionName: "application/json", CoreName: aggregated, GroupsName: aggregated} {
		b, err := get(ctx, "/"+name, accept)
		if err == nil && accept == aggregated {
			b, err = toAggregated(ctx, get, b)
		}
		if err != nil {
			return nil, i18n.Errorf("fetch the API description: %w", err)
		}
		documents[name] = b
	}
	index, err := get(ctx, "/openapi/v3", "application/json")
	var server struct{ GitVersion string }
	if err != nil && json.Unmarshal(documents[VersionName], &server) == nil && kube.Minor(server.GitVersion) < 27 {
		return pack(documents) // OpenAPI v3 is off by default in 1.23, and optional up to 1.26
	}
	var list struct {
		Paths map[string]struct {
			URL string `json:"serverRelativeURL"`
		} `json:"paths"`
	}
	if err == nil {
		err = json.Unmarshal(index, &list)
	}
	for path, at := range list.Paths {
		parts := strings.Split(path, "/")
		if path != "api/v1" && (len(parts) != 3 || !servedByKubernetes(parts[1])) { // not apis/BUILT-IN-GROUP/VERSION
			continue
		}
		if err == nil {
			documents[OpenAPIName+path], err = get(ctx, at.URL, "application/json")
		}
	}
	if err != nil {
		return nil, i18n.Errorf("fetch the API description: %w", err)
	}
	return pack(documents)
}

// servedByKubernetes reports whether an API group is part of Kubernetes itself.
func servedByKubernetes(group string) bool {
	return !strings.Contains(group, ".") || kube.IsBuiltinGroup(group) || group == "apiextensions.k8s.io" || group == "apiregistration.k8s.io"
}

// window is the zstd window size. The documents have much in common, so it spans several of them.
// The encoder needs twice as much memory.
const window = 2 << 20

// maxWindow is the window size that the embedded documents were compressed with.
const maxWindow = 128 << 20

// pack returns the documents as a zstd-compressed tar archive.
func pack(documents map[string][]byte) ([]byte, error) {
	var b bytes.Buffer
	z, err := zstd.NewWriter(&b, zstd.WithEncoderLevel(zstd.SpeedBetterCompression), zstd.WithWindowSize(window), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	t := tar.NewWriter(z)
	names := slices.Sorted(maps.Keys(documents)) // puts "api" and "apis" first, where they are found quickly
	for _, name := range names {
		if err = t.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(documents[name])), Typeflag: tar.TypeReg}); err == nil {
			_, err = t.Write(documents[name])
		}
		if err != nil {
			return nil, i18n.Errorf("pack the API description: %w", err)
		}
	}
	if err := errors.Join(t.Close(), z.Close()); err != nil {
		return nil, i18n.Errorf("pack the API description: %w", err)
	}
	return b.Bytes(), nil
}

// ReadDocument returns one document from a packed API description, or nil if it is not there.
func ReadDocument(packed []byte, name string) ([]byte, error) {
	if len(packed) == 0 {
		return nil, nil
	}
	z, err := zstd.NewReader(bytes.NewReader(packed), zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
	if err != nil {
		return nil, err
	}
	defer z.Close()
	for t := tar.NewReader(z); ; {
		h, err := t.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil, nil
		case err != nil:
			return nil, i18n.Errorf("read the API description: %w", err)
		case h.Name == name:
			return io.ReadAll(t)
		}
	}
}
