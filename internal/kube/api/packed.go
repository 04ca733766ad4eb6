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
)

// The names of what an API server says of itself, beside its OpenAPI descriptions, which
// are under the paths by which it lists them: "openapi/v3/apis/apps/v1".
const (
	VersionName = "version"
	CoreName    = "api"
	GroupsName  = "apis"
	OpenAPIName = "openapi/v3/"
)

// aggregated is what to accept for discovery in one document.
const aggregated = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"

// Describe asks an API server for its description and packs it, for Described. get asks
// for a path. Of custom resources only discovery is taken: their definitions hold the
// rest.
func Describe(ctx context.Context, get func(ctx context.Context, path, accept string) ([]byte, error)) ([]byte, error) {
	all := map[string][]byte{}
	for name, accept := range map[string]string{VersionName: "application/json", CoreName: aggregated, GroupsName: aggregated} {
		b, err := get(ctx, "/"+name, accept)
		if err != nil {
			return nil, i18n.Errorf("ask the API server for its description: %w", err)
		}
		all[name] = b
	}
	index, err := get(ctx, "/openapi/v3", "application/json")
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
		if path != "api/v1" && (len(parts) != 3 || !ours(parts[1])) {
			continue
		}
		if err == nil {
			all[OpenAPIName+path], err = get(ctx, at.URL, "application/json")
		}
	}
	if err != nil {
		return nil, i18n.Errorf("ask the API server for its description: %w", err)
	}
	return pack(all)
}

// ours tells whether Kubernetes itself serves a group.
func ours(group string) bool {
	return !strings.Contains(group, ".") || builtinGroup(group) || group == "apiextensions.k8s.io" || group == "apiregistration.k8s.io"
}

// window is how far back the same text is found again: the descriptions have much in
// common, and are a hundredth of their size when packed together.
const window = 32 << 20

// maxWindow is that of the published documents, which were packed once and for all.
const maxWindow = 128 << 20

func pack(all map[string][]byte) ([]byte, error) {
	var b bytes.Buffer
	z, err := zstd.NewWriter(&b, zstd.WithEncoderLevel(zstd.SpeedBetterCompression), zstd.WithWindowSize(window), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	t := tar.NewWriter(z)
	names := slices.Sorted(maps.Keys(all)) // "api" and "apis" come first, and are found soon
	for _, name := range names {
		if err = t.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(all[name])), Typeflag: tar.TypeReg}); err == nil {
			_, err = t.Write(all[name])
		}
		if err != nil {
			return nil, i18n.Errorf("pack the API's description: %w", err)
		}
	}
	if err := errors.Join(t.Close(), z.Close()); err != nil {
		return nil, i18n.Errorf("pack the API's description: %w", err)
	}
	return b.Bytes(), nil
}

// Described gives one part of a packed description; nil where it has none.
func Described(packed []byte, name string) ([]byte, error) {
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
			return nil, i18n.Errorf("read an API's description: %w", err)
		case h.Name == name:
			return io.ReadAll(t)
		}
	}
}
