package build

import (
	"context"
	"path"
)

// VeleroPluginDir is the directory of the AWS plugin in Velero's image.
const VeleroPluginDir = "/opt/plugins"

// SaveVelero writes an image with Velero, its restore helper and its AWS plugin, for "ctr images import".
// It returns the image's name.
func (b *Builder) SaveVelero(ctx context.Context, to string) (name string, err error) {
	m := image{name: Image("velero", "v"+Velero), files: map[string]string{}}
	for _, file := range []string{"/velero", "/velero-restore-helper", VeleroPluginDir + "/velero-plugin-for-aws"} {
		if m.files[file[1:]], err = b.Program(ctx, path.Base(file)); err != nil {
			return "", err
		}
	}
	return m.name, m.save(to)
}
