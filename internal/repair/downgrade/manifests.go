package downgrade

import (
	"bytes"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/startup"
	"github.com/salvor-project/salvor/internal/host/staticpod"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

// revertManifest adds the backup's manifest of a program, if the program can still start with it.
func (d *draft) revertManifest(program, path string) error {
	now, earlier := d.current(path), d.earlier[path]
	switch {
	case now.Unknown:
		return i18n.Errorf("it is not a regular file, or cannot be read")
	case earlier == nil && cluster.ImageVersion(staticpod.Image(now.Data)) == d.versionOf(program):
		return nil
	case earlier == nil:
		return i18n.Errorf("the backup lacks this file; remove the node from the cluster if it has joined since, or choose another backup")
	}
	earlier, err := withEncryptionOf(now.Data, earlier)
	if err != nil || bytes.Equal(now.Data, earlier) {
		return err
	}
	if err := d.checkManifest(path, now.Data, earlier); err != nil {
		return err
	}
	if strays := d.host.Strays(cluster.Program{Name: program, Manifest: path}); len(strays) > 0 {
		return i18n.Errorf("%s defines the same pod; move it out of that directory", strays[0])
	}
	d.write(program, path, earlier)
	return nil
}

// checkManifest refuses an earlier manifest that does not fit the host any more.
func (d *draft) checkManifest(path string, now, earlier []byte) error {
	pod, err := staticpod.Read(earlier)
	if err != nil {
		return i18n.Errorf("the backup's version is invalid: %w", err)
	}
	for _, inside := range pod.Main().FileFlags() {
		if name, mounted := pod.Main().OnHost(inside); mounted && d.host.File(name).Absent {
			return i18n.Errorf("the backup's version needs %s, which no longer exists; `salvor vault get --bundle DIR` extracts it", name)
		}
	}
	n, _ := d.host.Config.Node(d.host.Name)
	own := []string{n.API}
	for _, m := range d.host.Config.Members {
		if m.Host != d.host.Name || m.Run.StaticPod != path {
			continue
		}
		if err := d.host.Config.CheckStart(m.Name, startup.NextWithManifest(m, earlier)); err != nil {
			return i18n.Errorf("with the backup's version, %w", err)
		}
		own = m.PeerURLs
	}
	for _, flag := range []string{"advertise-address", "initial-advertise-peer-urls"} {
		address := flagsOf(earlier)[flag]
		if address != flagsOf(now)[flag] && !strings.Contains(strings.Join(own, ","), address) {
			return i18n.Errorf("the backup's version has --%s=%s, which is no longer the node's address", flag, address)
		}
	}
	return nil
}

// flagsOf returns the flags in a manifest, or nil if it is invalid.
func flagsOf(manifest []byte) map[string]string {
	pod, err := staticpod.Read(manifest)
	if err != nil {
		return nil
	}
	return cmdline.Flags(pod.Main().Argv())
}

// withEncryptionOf returns the earlier manifest with the current one's encryption configuration, and with the
// volumes that this can need, such as the socket of a KMS plugin. Data may have been written with newer keys.
func withEncryptionOf(now, earlier []byte) ([]byte, error) {
	const flag = "encryption-provider-config"
	config := flagsOf(now)[flag]
	if config == "" {
		return earlier, nil
	}
	current, _ := staticpod.Read(now) // it has a flag, so it is valid
	old, err := staticpod.Read(earlier)
	if err == nil && flagsOf(earlier)[flag] != config {
		earlier, _, err = staticpod.WithFlags(earlier, func(name string) bool { return name == flag }, []string{"--" + flag + "=" + config})
	}
	if err != nil {
		return nil, err
	}
	for _, m := range current.Main().Mounts() {
		isNew := !slices.ContainsFunc(old.Main().Mounts(), func(o staticpod.Mount) bool { return o.Inside == m.Inside })
		hasMoved := hostfiles.Covered(config, []string{m.Inside}) && !slices.Contains(old.Main().Mounts(), m)
		if !isNew && !hasMoved {
			continue
		}
		if earlier, err = staticpod.WithVolumeOf(earlier, now, m.Volume); err != nil {
			return nil, err
		}
	}
	return earlier, nil
}
