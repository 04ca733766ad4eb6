package build

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
)

// HelmVersion is the version of conda-forge's kubernetes-helm that the tests use.
const HelmVersion = "4.2.0"

// Helm returns the path of helm. On first use it installs the pinned version with micromamba. If that is
// not possible, it uses the one on PATH.
func (b *Builder) Helm(ctx context.Context) (string, error) {
	dir, err := b.Conda(ctx, "kubernetes-helm", HelmVersion)
	if err == nil {
		return filepath.Join(dir, "helm"), nil
	}
	if installed, missing := exec.LookPath("helm"); missing == nil {
		return installed, nil
	}
	return "", fmt.Errorf("put either helm or micromamba, which installs it, on PATH: %w", err)
}

// SaveSalvor writes an image that holds only a salvor binary, as that of a release does, for
// "ctr images import". It returns the image's name.
func SaveSalvor(binary, to string) (string, error) {
	m := image{name: Image("salvor", "test"), entrypoint: []string{"/salvor"}, files: map[string]string{"salvor": binary}}
	return m.name, m.save(to)
}
