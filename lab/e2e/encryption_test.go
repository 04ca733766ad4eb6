package e2e

import (
	"context"
	"fmt"
	"time"

	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/lab/state"
)

// enableEncryption makes all API servers encrypt new Secrets.
func (b *bench) enableEncryption() {
	b.Helper()
	const (
		file = "/etc/kubernetes/pki/shop-keys.yaml" // in a directory that the pod mounts
		keys = `kind: EncryptionConfiguration
apiVersion: apiserver.config.k8s.io/v1
resources: [{resources: [secrets],
  providers: [{aescbc: {keys: [{name: shop, secret: MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=}]}}, {identity: {}}]}]`
		addFlag = `s|^\( *- \)kube-apiserver$|&\n\1--encryption-provider-config=` + file + `|`
	)
	b.onControlPlanes("echo '" + keys + "' >" + file)
	b.editAPIServers(addFlag, "grep -q shop-keys")
}

func (b *bench) onControlPlanes(line string) {
	b.Helper()
	for _, m := range b.controlPlanes() {
		_, err := b.on(m, line)
		b.must(err)
	}
}

// editAPIServers applies a sed script to the API server manifests, and waits until each API server
// is ready and its command line passes check. The old processes are killed, because a graceful
// shutdown waits for all watches.
func (b *bench) editAPIServers(script, check string) {
	b.Helper()
	b.onControlPlanes("cd /etc/kubernetes && sed '" + script + "' manifests/kube-apiserver.yaml >edited && mv edited manifests/kube-apiserver.yaml && kill -9 $(pidof kube-apiserver)")
	b.onControlPlanes("systemctl restart --no-block kubelet") // otherwise it waits for an API server before it starts one
	for _, m := range b.lab.ControlPlanes() {
		c, err := client.Open(state.Kubeconfig(), "https://"+m.Addr+":6443")
		b.must(err)
		defer c.Close()
		b.until("the API server of "+m.Name, func() error {
			ctx, cancel := context.WithTimeout(b.ctx, 5*time.Second)
			defer cancel()
			if err := c.Ready(ctx); err != nil {
				return err
			}
			if _, err := b.on(m.Name, "p=$(pidof -s kube-apiserver) && "+check+" /proc/$p/cmdline"); err != nil {
				return fmt.Errorf("the old API server is still running: %w", err)
			}
			return nil
		})
	}
	b.nodesReady()
}
