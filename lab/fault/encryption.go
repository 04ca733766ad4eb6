package fault

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/state"
)

const secretsPath = "/api/v1/namespaces/default/secrets"

// loseEncryptionKey writes a Secret that is encrypted with a key that no API server has afterwards.
func loseEncryptionKey() Fault {
	const file = "/etc/kubernetes/pki/encryption.yaml" // in a directory that the pod mounts
	return Fault{
		Name:        "lose-encryption-key",
		Description: "make an API server encrypt a Secret, then remove the key",
		Options:     []Option{{"leave", "nothing", "nothing (no encryption configuration), other (a different key with the same name), or own (a different key on each machine; no Secret is written)"}},
		Inject: func(ctx context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			path := s.root(m, file)
			if err := os.WriteFile(path, encryptionConfig(), 0o600); err != nil {
				return nil, err
			}
			notes, err := s.addFlag(m, "kube-apiserver", "--encryption-provider-config="+file)
			if notes == nil {
				notes = map[string]string{}
			}
			if notes["config"] = path; err != nil || s.Options["leave"] == "own" {
				return notes, err
			}
			if err := writeSecret(ctx, m); err != nil {
				return notes, err
			}
			if s.Options["leave"] == "other" {
				if err := replace(path, encryptionConfig()); err != nil {
					return notes, err
				}
				return notes, restart(ctx, m, "kube-apiserver")
			}
			return notes, restoreFile(notes["kept"], notes["path"])
		},
		Heal: func(ctx context.Context, s *Env, m machine.Machine, notes map[string]string) error {
			err := s.callEtcd(ctx, m, func(ctx context.Context, conn *grpc.ClientConn) error {
				_, err := pb.NewKVClient(conn).DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte("/registry/secrets/default/sealed")})
				return err
			})
			if err != nil {
				return err
			}
			if notes["kept"] != "" {
				if err := restoreFile(notes["kept"], notes["path"]); err != nil {
					return err
				}
			}
			if err := os.Remove(notes["config"]); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
			return restart(ctx, m, "kube-apiserver") // it only lists the Secrets again after a restart
		},
	}
}

// encryptionConfig returns a configuration with a new key. It includes the identity provider,
// because an API server that cannot read the existing unencrypted Secrets never becomes ready.
func encryptionConfig() []byte {
	key := make([]byte, 32)
	_, _ = rand.Read(key) // never fails
	return []byte(fmt.Sprintf(`apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets]
  providers:
  - aescbc: {keys: [{name: lab, secret: %s}]}
  - identity: {}
`, base64.StdEncoding.EncodeToString(key)))
}

// writeSecret waits until the machine's API server runs with the encryption configuration, and
// creates a Secret through it.
func writeSecret(ctx context.Context, m machine.Machine) error {
	var last error
	for end := time.Now().Add(90 * time.Second); time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
		if out, err := machine.Exec(ctx, m, "pgrep", "-f", "^kube-apiserver .*--encryption-provider-config"); err != nil {
			last = fmt.Errorf("no API server is running with the encryption configuration: %s%w", out, err)
			continue
		}
		if last = postSecret(ctx, m); last == nil {
			return nil
		}
	}
	return fmt.Errorf("write a secret on %s: %w", m.Name, last)
}

func postSecret(ctx context.Context, m machine.Machine) error {
	c, err := client.Open(state.Kubeconfig(), "https://"+m.Addr+":6443")
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if err := c.Ready(ctx); err != nil {
		return err
	}
	_, err = c.Do(ctx, http.MethodPost, secretsPath, map[string]any{"apiVersion": "v1", "kind": "Secret",
		"metadata": map[string]any{"name": "sealed"}, "stringData": map[string]string{"a": "b"}}, nil)
	return err
}
