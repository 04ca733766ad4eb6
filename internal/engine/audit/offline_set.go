package audit

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/kube"
)

// OfflineSet lists the binaries and images needed to rebuild a control plane host without a registry.
type OfflineSet struct {
	// Programs lists file paths and Images lists image names. Absent lists the required binaries and
	// images that the host lacks.
	Programs []string `json:"programs,omitempty"`
	Images   []string `json:"images,omitempty"`
	Absent   []string `json:"absent,omitempty"`
	// WithoutLayers lists those of Images that run, but cannot be exported.
	WithoutLayers []string `json:"withoutLayers,omitempty"`
}

func findOfflineSet(ctx context.Context, cfg cluster.Config, n cluster.Node) (s OfflineSet) {
	own, _ := distro.OfNode(n).Archive("", n) // the diagnosis reports unreadable settings
	for _, name := range slices.Compact(append(own.Programs, strings.Fields("kubeadm kubectl containerd containerd-shim-runc-v2 ctr runc crictl etcd etcdctl")...)) {
		if path, err := exec.LookPath(name); err == nil {
			s.Programs = append(s.Programs, path)
		} else if slices.Contains(own.Programs, name) { // the others are optional
			s.Absent = append(s.Absent, name)
		}
	}
	for _, pattern := range []string{"/opt/cni/bin/*", "/etc/containerd/config.toml", "/*/systemd/system/containerd.service", "/usr/local/lib/systemd/system/containerd.service"} {
		found, _ := filepath.Glob(pattern)
		s.Programs = append(s.Programs, found...)
	}
	if err := s.findImages(ctx, cfg, n); err != nil {
		s.Absent = append(s.Absent, "images ("+err.Error()+")")
	}
	return s
}

// findImages adds the images of the static pod manifests, the pod sandbox, and the networking pods
// that run on this host.
func (s *OfflineSet) findImages(ctx context.Context, cfg cluster.Config, n cluster.Node) error {
	c, err := cri.Dial(ctx, node.RuntimeSocket(n))
	if err != nil {
		return err
	}
	defer c.Close()
	pause, pauseErr := c.PauseImage(ctx)
	pods, podsErr := c.Pods(ctx)
	running, err := c.RunningImages(ctx)
	if err = errors.Join(err, pauseErr, podsErr); err != nil {
		return err
	}
	wanted := []string{pause}
	manifests := readTrimmed(n.APIServer.StaticPod) + "\n" + readTrimmed(n.ControllerManager.StaticPod) + "\n" + readTrimmed(n.Scheduler.StaticPod)
	for _, m := range cfg.Members {
		manifests += "\n" + readTrimmed(m.Run.StaticPod)
	}
	for _, found := range regexp.MustCompile(`(?m)^[ -]*image: *["']?([^\s"']+)`).FindAllStringSubmatch(manifests, -1) {
		wanted = append(wanted, found[1])
	}
	for _, p := range pods {
		if layer := kube.LayerOf(p.Namespace, p.Name); p.Static || layer != "" && layer != kube.LayerIngress {
			wanted = append(wanted, running[p.UID]...)
		}
	}
	slices.Sort(wanted)
	for _, name := range slices.Compact(wanted) {
		switch full, err := c.FullName(ctx, name); {
		case err != nil:
			return err
		case full == "":
			s.Absent = append(s.Absent, name)
		default:
			s.Images = append(s.Images, full)
		}
	}
	for name, exportable := range c.Exportable(ctx, s.Images) {
		if !exportable {
			s.WithoutLayers = append(s.WithoutLayers, name)
		}
	}
	slices.Sort(s.WithoutLayers)
	return nil
}

// explainLayers says why a host cannot export the images in WithoutLayers, and what to do.
func (s *OfflineSet) explainLayers(host string) i18n.Text {
	return i18n.New("audit.no-layers",
		"%s cannot export %s: containerd lacks the layers, usually because of discard_unpacked_layers. Download them with `ctr -n k8s.io content fetch IMAGE`.",
		host, strings.Join(s.WithoutLayers, ", "))
}

// The files of an offline set.
const (
	ImagesFile   = "images.tar"
	ProgramsFile = "programs.tar"
)

// Export writes one file of the offline set, ImagesFile or ProgramsFile, from this host's content.
func Export(ctx context.Context, cfg cluster.Config, name, file string, w io.Writer) (OfflineSet, error) {
	n, _ := cfg.Node(name)
	s := findOfflineSet(ctx, cfg, n)
	for _, name := range cfg.Profile().RuntimePrograms {
		if _, err := exec.LookPath(name); err != nil {
			s.Absent = append(s.Absent, name+" (in PATH)")
		}
	}
	if len(s.Absent) > 0 {
		return s, i18n.Errorf("%s is missing %s", name, strings.Join(s.Absent, ", "))
	}
	if len(s.WithoutLayers) > 0 {
		return s, s.explainLayers(name).Err()
	}
	cmd := exec.CommandContext(ctx, "tar", append([]string{"-chf", "-", "--"}, s.Programs...)...)
	if file == ImagesFile {
		cmd = exec.CommandContext(ctx, "ctr", append([]string{"--address", node.RuntimeSocket(n), "--namespace", "k8s.io", "images", "export", "-"}, s.Images...)...)
	}
	var stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = w, &stderr
	if err := cmd.Run(); err != nil {
		return s, i18n.Errorf("%s on %s: %w: %s", cmd.Args[0], name, err, stderr.Bytes())
	}
	return s, nil
}
