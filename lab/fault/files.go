package fault

import (
	"context"
	"encoding/base64"
	"errors"
	"os"
	"regexp"

	"github.com/salvor-project/salvor/lab/layout/k3s"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/sign"
)

// removeFile removes a file that a process needs at startup.
func removeFile() Fault {
	return Fault{
		Name:        "remove-file",
		Description: "remove a file, and kill the processes that need it",
		Options: []Option{
			{"path", "/etc/kubernetes/pki/etcd/server.key", "the file"},
			{"kill", "etcd", "processes to kill afterwards, comma-separated"},
		},
		K3sDefaults: map[string]string{"path": k3s.ServerDir + "/token", "kill": k3sServer},
		Inject: func(ctx context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			path := s.root(m, s.Options["path"])
			kept, err := s.saveCopy(m, path)
			if err != nil {
				return nil, err
			}
			notes := map[string]string{"kept": kept, "path": path, "kill": s.Options["kill"]}
			if err := os.Remove(path); err != nil {
				return notes, err
			}
			return notes, restart(ctx, m, notes["kill"])
		},
		Heal: func(ctx context.Context, _ *Env, m machine.Machine, notes map[string]string) error {
			if err := restoreFile(notes["kept"], notes["path"]); err != nil {
				return err
			}
			return restart(ctx, m, notes["kill"])
		},
	}
}

// trusted matches the CA certificate in a kubeconfig.
var trusted = regexp.MustCompile(`(certificate-authority-data: )(\S+)`)

// trustOther makes a kubeconfig trust the CA of another cluster.
func trustOther() Fault {
	return Fault{
		Name:        "trust-other-ca",
		Description: "put another cluster's CA into a kubeconfig, and kill the processes that use it",
		Options: []Option{
			{"file", "scheduler.conf", "a kubeconfig in /etc/kubernetes"},
			{"kill", "kube-scheduler", "processes to kill afterwards, comma-separated"},
		},
		Inject: func(ctx context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			other, err := sign.New("kubernetes")
			if err != nil {
				return nil, err
			}
			cert, _, err := other.PEM()
			if err != nil {
				return nil, err
			}
			notes, err := s.edit(m, s.root(m, "etc/kubernetes/"+s.Options["file"]), func(text string) string {
				return trusted.ReplaceAllString(text, "${1}"+base64.StdEncoding.EncodeToString(cert))
			})
			if err != nil {
				return notes, err
			}
			notes["kill"] = s.Options["kill"]
			return notes, restart(ctx, m, notes["kill"])
		},
		Heal: func(ctx context.Context, _ *Env, m machine.Machine, notes map[string]string) error {
			return errors.Join(restoreFile(notes["kept"], notes["path"]), restart(ctx, m, notes["kill"]))
		},
	}
}

// changeKey replaces the API server's certificate with one that does not match its key, as when
// only one of the two files is copied during a manual renewal.
func changeKey() Fault {
	const path = "etc/kubernetes/pki/apiserver.crt"
	return Fault{
		Name:        "change-key",
		Description: "replace the API server's certificate with one for another key; the running process keeps the old one",
		Inject: func(_ context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			set, err := s.certificatesOf(m, "apiserver")
			if err != nil {
				return nil, err
			}
			authority, err := loadAuthority(set.ca, set.key)
			if err != nil {
				return nil, err
			}
			cert, _, err := authority.Issue("kube-apiserver", []string{m.Name, m.Addr, machine.Virtual, "10.96.0.1", "127.0.0.1", "kubernetes"})
			if err != nil {
				return nil, err
			}
			kept, err := s.saveCopy(m, s.root(m, path))
			if err != nil {
				return nil, err
			}
			return map[string]string{"kept": kept, "path": s.root(m, path)}, replace(s.root(m, path), cert)
		},
		Heal: restoreSaved,
	}
}
