package build

import "context"

// SaveFlannel writes an image with Flannel's daemon, for "ctr images import". It returns the image's name.
func (b *Builder) SaveFlannel(ctx context.Context, to string) (string, error) {
	path, err := b.Program(ctx, "flanneld")
	if err != nil {
		return "", err
	}
	m := image{name: Image("flannel", "v"+flannel), files: map[string]string{"opt/bin/flanneld": path}}
	if err := b.addNetfilter(ctx, m.files); err != nil {
		return "", err
	}
	return m.name, m.save(to)
}
