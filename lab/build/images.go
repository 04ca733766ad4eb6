package build

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/lab/proc"
)

// Repository is the lab's image repository. Nothing is pulled from it; all images are imported.
const Repository = "lab.salvor.invalid"

// pause is the tag of the sandbox image that the pinned kubeadm expects.
const pause = "3.10.2"

// Image returns the full name of one of the lab's container images.
func Image(name, tag string) string { return Repository + "/" + name + ":" + tag }

// images returns the container images of a machine. It omits etcd if the etcd version is empty.
func (b *Builder) images(ctx context.Context, kubernetes, etcd string) ([]image, error) {
	kube := "v" + kubernetes
	type tagged struct{ name, tag string }
	want := []tagged{
		{"pause", pause}, {"web", ownVersion}, {"coredns", "v" + CoreDNS},
	}
	if kubernetes != K3s {
		want = append(want, []tagged{{"kube-apiserver", kube}, {"kube-controller-manager", kube}, {"kube-scheduler", kube}, {"kube-proxy", kube}}...)
	}
	var all []image
	for _, w := range want {
		m, err := b.programImage(ctx, kubernetes, w.name, w.tag)
		if err != nil {
			return nil, err
		}
		all = append(all, m)
	}
	if etcd == "" {
		return all, nil
	}
	m, err := b.etcdImage(ctx, etcd, "etcd", "etcdctl", "etcdutl")
	return append(all, m), err
}

// programImage returns an image that runs one of a machine's programs.
func (b *Builder) programImage(ctx context.Context, kubernetes, name, tag string) (image, error) {
	path, err := b.NodeProgram(ctx, kubernetes, name)
	if err != nil {
		return image{}, err
	}
	m := image{name: Image(name, tag), entrypoint: []string{"/usr/local/bin/" + name},
		files: map[string]string{"usr/local/bin/" + name: path}}
	if name == "kube-proxy" {
		err = b.addNetfilter(ctx, m.files)
	}
	return m, err
}

// etcdImage returns an image with some of etcd's binaries.
func (b *Builder) etcdImage(ctx context.Context, version string, binaries ...string) (image, error) {
	m := image{name: Image("etcd", version), files: map[string]string{}}
	for _, name := range binaries {
		path, err := b.EtcdProgram(ctx, version, name)
		if err != nil {
			return image{}, err
		}
		m.files["usr/local/bin/"+name] = path
	}
	return m, nil
}

// SaveComponent writes the image of a Kubernetes component or of etcd, for "ctr images import". It returns
// the image's name. The version need not be the lab's. etcd's image has only the server.
func (b *Builder) SaveComponent(ctx context.Context, name, version, to string) (string, error) {
	var m image
	var err error
	if name == "etcd" {
		m, err = b.etcdImage(ctx, version, name)
	} else {
		m, err = b.programImage(ctx, version, name, "v"+version)
	}
	if err != nil {
		return "", err
	}
	return m.name, m.save(to)
}

// addNetfilter adds Debian's iptables and conntrack, which kube-proxy runs, and their libraries.
func (b *Builder) addNetfilter(ctx context.Context, files map[string]string) error {
	system, err := b.system(ctx)
	if err != nil {
		return err
	}
	for _, name := range []string{"iptables", "iptables-save", "iptables-restore", "ip6tables", "ip6tables-save", "ip6tables-restore"} {
		files["usr/sbin/"+name] = filepath.Join(system, "usr/sbin/xtables-nft-multi")
	}
	files["usr/sbin/conntrack"] = filepath.Join(system, "usr/sbin/conntrack")
	modules := "/usr/lib/x86_64-linux-gnu/xtables"
	plugins, err := filepath.Glob(filepath.Join(system, modules, "*.so"))
	if err != nil || len(plugins) == 0 {
		return fmt.Errorf("find the modules of iptables in %s%s", system, modules)
	}
	for _, path := range plugins {
		files[strings.TrimPrefix(modules, "/")+"/"+filepath.Base(path)] = path
	}
	linked := []string{"chroot", system, "ldd", "/usr/sbin/xtables-nft-multi", "/usr/sbin/conntrack"}
	for _, path := range plugins {
		linked = append(linked, strings.TrimPrefix(path, system))
	}
	out, err := proc.Cmd{Args: linked}.Output(ctx)
	if err != nil {
		return err
	}
	for _, word := range strings.Fields(string(out)) {
		if !strings.HasPrefix(word, "/") || strings.HasSuffix(word, ":") {
			continue
		}
		if files[strings.TrimPrefix(word, "/")], err = resolveInRoot(system, word); err != nil {
			return err
		}
	}
	return nil
}

// resolveInRoot resolves the symbolic links of a path within a root file system.
func resolveInRoot(root, path string) (string, error) {
	for range 40 {
		at := filepath.Join(root, path)
		dir, err := filepath.EvalSymlinks(filepath.Dir(at)) // the links of Debian's merged /usr are relative
		if err != nil {
			return "", err
		}
		at = filepath.Join(dir, filepath.Base(at))
		target, err := os.Readlink(at)
		if err != nil {
			return at, nil //nolint:nilerr // not a link: this is the file
		}
		if !filepath.IsAbs(target) {
			target = filepath.Join(strings.TrimPrefix(dir, root), target)
		}
		path = target
	}
	return "", fmt.Errorf("follow %s: too many links", path)
}

// WebImage returns the name of the lab's workload image, which serves its hostname on port 8080.
func WebImage() string { return Image("web", ownVersion) }

// PauseImage returns the name of the sandbox image.
func PauseImage() string { return Image("pause", pause) }
