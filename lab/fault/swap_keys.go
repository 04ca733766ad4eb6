package fault

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/sign"
)

// swapKeys gives a control plane machine its own CA or service account key, as happens when
// `kubeadm init` is run on a second machine or a file is not copied.
func swapKeys() Fault {
	return Fault{
		Name:        "swap-keys",
		Description: "replace keys that all control plane machines share with new ones, on the named machines only",
		Options: []Option{
			{"of", "ca", "ca, etcd-ca, front-proxy-ca or service-account"},
			{"kill", "", "processes to kill afterwards, comma-separated"},
		},
		Inject: func(ctx context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			files, err := newKeys(s.Options["of"])
			if err != nil {
				return nil, err
			}
			notes := map[string]string{"kill": s.Options["kill"]}
			for name, data := range files {
				path := s.root(m, filepath.Join("etc/kubernetes/pki", name))
				kept, err := s.saveCopy(m, path)
				if err != nil {
					return notes, err
				}
				notes["file "+path] = kept
				if err := os.WriteFile(path, data, 0o600); err != nil {
					return notes, err
				}
			}
			return notes, restart(ctx, m, notes["kill"])
		},
		Heal: func(ctx context.Context, _ *Env, m machine.Machine, notes map[string]string) error {
			for name, kept := range notes {
				if path, ok := strings.CutPrefix(name, "file "); ok {
					if err := restoreFile(kept, path); err != nil {
						return err
					}
				}
			}
			return restart(ctx, m, notes["kill"])
		},
	}
}

// newKeys returns the files of a new CA or service account key, by their paths relative to kubeadm's
// pki directory.
func newKeys(of string) (map[string][]byte, error) {
	names := map[string][2]string{"ca": {"kubernetes", "ca"}, "etcd-ca": {"etcd-ca", "etcd/ca"}, "front-proxy-ca": {"front-proxy-ca", "front-proxy-ca"}}
	if name, ok := names[of]; ok {
		authority, err := sign.New(name[0])
		if err != nil {
			return nil, err
		}
		cert, key, err := authority.PEM()
		return map[string][]byte{name[1] + ".crt": cert, name[1] + ".key": key}, err
	}
	if of != "service-account" {
		return nil, fmt.Errorf("swap-keys: invalid option of=%s", of)
	}
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return nil, err
	}
	public, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
	if err != nil {
		return nil, err
	}
	return map[string][]byte{
		"sa.key": pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}),
		"sa.pub": pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}),
	}, nil
}
