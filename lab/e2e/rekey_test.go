package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/state"
)

// startPolling starts a client that sends ten requests a second, each on a new connection and with
// the CA that it loaded at startup. The returned function stops it, and returns the number of
// requests and the errors.
func (b *bench) startPolling(token string) func() (int, []error) {
	c, err := client.Open(state.Kubeconfig(), "")
	b.must(err)
	var n int
	var failed []error
	ctx, stop := context.WithCancel(b.ctx)
	ask := func() error {
		one := c.WithToken(strings.TrimSpace(token))
		defer one.Close()
		_, err := one.Do(ctx, http.MethodGet, "/api", nil, nil)
		return err
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		for tick := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-tick {
			err := ask()
			if errors.Is(err, io.EOF) || client.HasStatus(err, http.StatusServiceUnavailable) {
				b.Logf("retrying, as client-go does when an API server shuts down: %v", err)
				time.Sleep(time.Second) // its Retry-After
				err = ask()
			}
			if err != nil && ctx.Err() == nil {
				failed = append(failed, fmt.Errorf("%s: %w", time.Now().Format(time.TimeOnly), err))
			}
			n++
		}
	})
	return func() (int, []error) { stop(); wg.Wait(); return n, failed }
}

// newKubeconfig replaces the operator's kubeconfig with the admin.conf of cp-1.
func (b *bench) newKubeconfig() {
	text, err := b.on("cp-1", "cat /etc/kubernetes/admin.conf")
	b.must(errors.Join(err, os.WriteFile(state.Kubeconfig(), []byte(text), 0o600)))
}

func TestRotateCa(t *testing.T) {
	b := cleanLab(t)
	b.workload()
	b.init()
	stop := b.startPolling(b.kubectl("create token default"))
	b.expect(3, "certs rotate-ca complete --yes", "no rotation is prepared")
	b.expect(0, "certs rotate-ca prepare --yes")
	prepared := b.caseDir()
	b.kubectl("get nodes")
	b.expect(3, "certs rotate-ca complete --yes", "--now")
	b.expect(0, "certs rotate-ca complete --yes --now")
	n, failed := stop()
	if b.logMeasurement("%d of %d requests failed while the CA was rotated", len(failed), n); len(failed) > 0 || n < 100 {
		t.Error(failed)
	}
	if err := b.api(http.MethodGet, configMaps, nil, nil); err == nil {
		t.Error("a certificate of the old CA still works")
	}
	b.newKubeconfig()
	b.expect(0, "verify --canary --yes", "Restarted: –")
	b.expect(0, "certs")
	b.expect(1, "rollback --yes "+prepared, "roll the later case back first")
	b.onControlPlanes("kubeadm certs renew super-admin.conf")
}

func TestRotateSaKey(t *testing.T) {
	b := cleanLab(t)
	b.init()
	old := b.kubectl("create token default")
	for _, half := range []string{"prepare", "complete --now"} {
		stop := b.startPolling(b.kubectl("create token default"))
		b.expect(0, "certs rotate-sa-key --yes "+half)
		n, failed := stop()
		if b.logMeasurement("%s: %d of %d requests failed", half, len(failed), n); len(failed) > 0 {
			t.Error(failed)
		}
	}
	c, err := client.Open(state.Kubeconfig(), "")
	b.must(err)
	if who, err := c.WithToken(strings.TrimSpace(old)).Whoami(b.ctx); !client.HasStatus(err, http.StatusUnauthorized) {
		t.Errorf("a token of the old key authenticates as %q (error: %v), want 401", who, err)
	}
	b.expect(0, "verify --canary --yes")
}

// TestCaLost loses all three control plane machines. Only a snapshot and salvor.yaml are left.
func TestCaLost(t *testing.T) {
	labtest.Only(t, "kubeadm") // kubeadm does not generate the files of an external etcd
	b := cleanLab(t)
	b.workload()
	before, err := b.pods()
	b.must(err)
	b.create(`{"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/service-account-token", "metadata": {"generateName": "pipeline-", "annotations": {"kubernetes.io/service-account.name": "default"}}}`)
	b.snapshot("cp-1", snapshots)
	b.init(snapshots)
	b.wipeDataDirs(b.controlPlanes()...)
	(&testVault{bench: b}).reinstallMachines()
	b.expect(3, "certs new-ca --yes", "--source")
	begin := time.Now()
	b.expect(0, "certs new-ca --yes --source snapshot/s.db", "default/pipeline-")
	b.newKubeconfig()
	b.recover()
	b.nodesReady()
	b.logMeasurement("a new CA, all nodes Ready and the verdict passed after %.1f s", time.Since(begin).Seconds())
	after, err := b.pods()
	for uid, restarts := range after {
		if was, there := before[uid]; !there || was != restarts {
			t.Errorf("the pods were %v and are %v", before, after)
		}
	}
	b.must(err)
	b.expect(0, "quarantine lift all --yes")
	b.scaleUp()
}
