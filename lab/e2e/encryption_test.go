package e2e

import (
	"context"
	"fmt"
	"time"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/lab/state"
)

// encrypts has all API servers encrypt new Secrets.
func (b *bench) encrypts() {
	b.Helper()
	const (
		file = "/etc/kubernetes/pki/shop-keys.yaml" // a folder that the pod sees
		keys = `kind: EncryptionConfiguration
apiVersion: apiserver.config.k8s.io/v1
resources: [{resources: [secrets],
  providers: [{aescbc: {keys: [{name: shop, secret: MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=}]}}, {identity: {}}]}]`
		addFlag = `s|^\( *- \)kube-apiserver$|&\n\1--encryption-provider-config=` + file + `|`
	)
	b.onPlanes("echo '" + keys + "' >" + file)
	b.editAPIServers(addFlag, "grep -q shop-keys")
}

func (b *bench) onPlanes(line string) {
	b.Helper()
	for _, m := range b.planes() {
		_, err := b.on(m, line)
		b.must(err)
	}
}

// editAPIServers changes their manifests by a script of sed, and waits until each is ready
// with a command line that passes a check. They are killed: a graceful end waits for all
// watches.
func (b *bench) editAPIServers(script, check string) {
	b.Helper()
	b.onPlanes("cd /etc/kubernetes && sed '" + script + "' manifests/kube-apiserver.yaml >edited && mv edited manifests/kube-apiserver.yaml && kill -9 $(pidof kube-apiserver)")
	b.onPlanes("systemctl restart --no-block kubelet") // or it waits for an API server before it starts one
	for _, m := range b.lab.ControlPlanes() {
		c, err := kube.Open(state.Kubeconfig(), "https://"+m.Addr+":6443")
		b.must(err)
		defer c.Close()
		b.until("the API server of "+m.Name, func() error {
			ctx, cancel := context.WithTimeout(b.ctx, 5*time.Second)
			defer cancel()
			if err := c.Ready(ctx); err != nil {
				return err
			}
			if _, err := b.on(m.Name, "p=$(pidof -s kube-apiserver) && "+check+" /proc/$p/cmdline"); err != nil {
				return fmt.Errorf("the old one runs: %w", err)
			}
			return nil
		})
	}
	b.nodesReady()
}
