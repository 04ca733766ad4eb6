package fault

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"

	"github.com/salvor-project/salvor/lab/machine"
)

// manifests is the kubelet's static pod directory.
const manifests = "/etc/kubernetes/manifests"

func podOption() []Option {
	return []Option{{"pod", "etcd", "etcd, kube-apiserver, kube-controller-manager or kube-scheduler"}}
}

func (s *Env) manifest(m machine.Machine) string {
	return s.root(m, filepath.Join(manifests, s.Options["pod"]+".yaml"))
}

// restoreSaved heals a fault that saved a copy of a single file.
func restoreSaved(_ context.Context, _ *Env, _ machine.Machine, notes map[string]string) error {
	return restoreFile(notes["kept"], notes["path"])
}

// breakManifest truncates a manifest in place, so that it cannot be parsed.
func breakManifest() Fault {
	return Fault{
		Name:        "break-manifest",
		Description: "cut a static pod's manifest in half, in place",
		Options:     podOption(),
		Inject: func(_ context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			path := s.manifest(m)
			kept, err := s.saveCopy(m, path)
			if err != nil {
				return nil, err
			}
			info, err := os.Stat(path)
			if err != nil {
				return nil, err
			}
			// Half a manifest may still be valid YAML, so also append an unterminated quote.
			if err := os.Truncate(path, info.Size()/2); err != nil {
				return nil, err
			}
			f, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
			if err != nil {
				return nil, err
			}
			_, err = f.WriteString("\n  - \"")
			if cerr := f.Close(); err == nil {
				err = cerr
			}
			return map[string]string{"kept": kept, "path": path}, err
		},
		Heal: restoreSaved,
	}
}

// deleteManifest removes a manifest.
func deleteManifest() Fault {
	return Fault{
		Name:        "delete-manifest",
		Description: "remove a static pod's manifest",
		Options:     podOption(),
		Inject: func(_ context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			path := s.manifest(m)
			kept, err := s.saveCopy(m, path)
			if err != nil {
				return nil, err
			}
			return map[string]string{"kept": kept, "path": path}, os.Remove(path)
		},
		Heal: restoreSaved,
	}
}

// backupManifest leaves a backup copy of a manifest in the directory that the kubelet reads.
func backupManifest() Fault {
	return Fault{
		Name:        "backup-manifest-in-place",
		Description: "copy a static pod's manifest to NAME.yaml.bak in the same directory, which the kubelet reads too",
		Options:     podOption(),
		Inject: func(_ context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			path := s.manifest(m)
			data, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			return map[string]string{"path": path + ".bak"}, os.WriteFile(path+".bak", data, 0o600)
		},
		Heal: func(_ context.Context, _ *Env, _ machine.Machine, notes map[string]string) error {
			if err := os.Remove(notes["path"]); err != nil && !errors.Is(err, os.ErrNotExist) {
				return err
			}
			return nil
		},
	}
}

// badFlag adds an unknown flag to a static pod.
func badFlag() Fault {
	return Fault{
		Name:        "bad-flag",
		Description: "add an unknown flag to a static pod's command",
		Options:     append(podOption(), Option{"flag", "--insecure-port=0", "the flag"}),
		Inject: func(_ context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			return s.addFlag(m, s.Options["pod"], s.Options["flag"])
		},
		Heal: restoreSaved,
	}
}

// addFlag adds a flag to the command of a static pod. It expects one argument per line, as kubeadm
// writes them, but accepts any indentation because the manifest may have been rewritten.
func (s *Env) addFlag(m machine.Machine, pod, flag string) (map[string]string, error) {
	word := regexp.MustCompile(`(?m)^( *- )` + regexp.QuoteMeta(pod) + `$`)
	return s.edit(m, s.root(m, filepath.Join(manifests, pod+".yaml")), func(text string) string {
		return word.ReplaceAllString(text, "${0}\n${1}"+flag)
	})
}
