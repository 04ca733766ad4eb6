package build

import (
	"context"
	"path/filepath"
)

const traefikVersion = "3.7.1"

// SaveTraefik writes an image with conda-forge's Traefik, for "ctr images import". It returns the image's name.
func (b *Builder) SaveTraefik(ctx context.Context, to string) (string, error) {
	dir, err := b.Conda(ctx, "traefik", traefikVersion)
	if err != nil {
		return "", err
	}
	const loader = "lib64/ld-linux-x86-64.so.2" // the binary is position-independent, but needs no libraries
	m := image{name: Image("traefik", traefikVersion), entrypoint: []string{"/traefik"},
		files: map[string]string{"traefik": filepath.Join(dir, "traefik"), loader: "/" + loader}}
	return m.name, m.save(to)
}
