package build

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/salvor-project/salvor/lab/proc"
)

const helmVersion = "4.2.0"

// Helm returns the path of helm. On first use it installs the pinned version with micromamba. If that is
// not possible, it uses the one on PATH.
func (b *Builder) Helm(ctx context.Context) (string, error) {
	path := filepath.Join(b.Cache, "lab", "helm-"+helmVersion, "helm")
	err := b.once(ctx, path, "helm "+helmVersion, installHelm)
	if err == nil {
		return path, nil
	}
	if installed, missing := exec.LookPath("helm"); missing == nil {
		return installed, nil
	}
	return "", fmt.Errorf("put either helm or micromamba, which installs it, on PATH: %w", err)
}

// installHelm keeps only the binary of conda-forge's package, which is statically linked.
func installHelm(ctx context.Context, to string) error {
	work, err := os.MkdirTemp(filepath.Dir(to), "install-")
	if err != nil {
		return err
	}
	prefix := filepath.Join(work, "env")
	err = proc.Run(ctx, "micromamba", "create", "--yes", "--quiet", "--always-copy", "--prefix", prefix,
		"--override-channels", "--channel", "conda-forge", "kubernetes-helm=="+helmVersion)
	if err == nil {
		err = os.Rename(filepath.Join(prefix, "bin", "helm"), to)
	}
	return errors.Join(err, os.RemoveAll(work))
}

// SaveSalvor writes an image that holds only a salvor binary, as that of a release does, for
// "ctr images import". It returns the image's name.
func SaveSalvor(binary, to string) (string, error) {
	m := image{name: Image("salvor", "test"), entrypoint: []string{"/salvor"}, files: map[string]string{"salvor": binary}}
	return m.name, m.save(to)
}
