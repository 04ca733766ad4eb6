package staticpod

import (
	"cmp"
	"errors"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Mount is a volume in a container.
type Mount struct {
	// Host is empty unless the volume is a hostPath.
	Volume, Inside, Host string
}

// Mounts returns the container's volumes.
func (c Container) Mounts() []Mount { return slices.Clone(c.mounts) }

// WithFile mounts a file of the host read-only, at the same path, in the first container of a manifest
// that already has volumes.
func WithFile(manifest []byte, volume, path string) ([]byte, error) {
	var mount, source yaml.Node
	err := errors.Join(mount.Encode(map[string]any{"name": volume, "mountPath": path, "readOnly": true}),
		source.Encode(map[string]any{"name": volume, "hostPath": map[string]string{"path": path, "type": "File"}}))
	if err != nil {
		return nil, err
	}
	return setVolume(manifest, volume, &mount, &source)
}

// WithVolumeOf gives a manifest one volume, and its mount in the first container, as model has them.
// It removes them if model does not.
func WithVolumeOf(manifest, model []byte, volume string) ([]byte, error) {
	var doc yaml.Node
	mounts, volumes, err := volumeLists(model, &doc)
	if err != nil {
		return nil, err
	}
	entry := func(list *yaml.Node) *yaml.Node {
		if i := indexOf(list, volume); i >= 0 {
			return list.Content[i]
		}
		return nil
	}
	return setVolume(manifest, volume, entry(mounts), entry(volumes))
}

// setVolume adds or replaces a mount and a volume, or removes those that are nil.
func setVolume(manifest []byte, volume string, mount, source *yaml.Node) ([]byte, error) {
	var doc yaml.Node
	mounts, volumes, err := volumeLists(manifest, &doc)
	if err != nil {
		return nil, err
	}
	for list, entry := range map[*yaml.Node]*yaml.Node{mounts: mount, volumes: source} {
		switch i := indexOf(list, volume); {
		case i >= 0 && entry == nil:
			list.Content = slices.Delete(list.Content, i, i+1)
		case i >= 0:
			list.Content[i] = entry
		case entry != nil:
			list.Content = append(list.Content, entry)
		}
	}
	return encode(&doc)
}

// volumeLists parses a manifest into doc, and returns the first container's mounts and the pod's volumes.
func volumeLists(manifest []byte, doc *yaml.Node) (mounts, volumes *yaml.Node, err error) {
	if err = yaml.Unmarshal(manifest, doc); err == nil {
		mounts = fieldOf(firstContainer(doc), "volumeMounts")
	}
	if mounts != nil {
		volumes = fieldOf(fieldOf(doc.Content[0], "spec"), "volumes")
	}
	if volumes == nil {
		return nil, nil, cmp.Or(err, i18n.Errorf("read manifest: it has no volumes"))
	}
	return mounts, volumes, nil
}

func indexOf(list *yaml.Node, name string) int {
	return slices.IndexFunc(list.Content, func(n *yaml.Node) bool { return fieldOf(n, "name") != nil && fieldOf(n, "name").Value == name })
}
