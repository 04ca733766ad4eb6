package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/test/s3server"
)

// TestNight loses the data dirs of all members, and the operator's host too. Only a bucket, its
// credentials and the vault's private key are left.
func TestNight(t *testing.T) {
	b := newBench(t)
	v := b.vault()
	id := v.backUp()
	b.wipeDataDirs(b.controlPlanes()...)
	b.ledger.close()
	for _, m := range b.controlPlanes() {
		if out, err := b.on(m, "rm -rf /var/lib/salvor"); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	b.newOperator()
	b.init()
	v.recover(id)
}

// TestNightBare is like TestNight, but the machines are reinstalled, so the cluster's keys are
// gone as well.
func TestNightBare(t *testing.T) {
	b := newBench(t)
	v := b.vault()
	id := v.backUp()
	b.wipeDataDirs(b.controlPlanes()...)
	b.ledger.close()
	v.reinstallMachines()
	b.newOperator()
	out := b.run("salvor", "vault", "put-back", "--target", v.target, "--identity", v.key, "--yes")
	b.Logf("%s", out)
	v.recover(id)
	for _, m := range b.controlPlanes() { // put-back tells the operator to do this, so that the units start at boot
		if out, err := b.on(m, "systemctl enable kubelet && if test -e /etc/systemd/system/etcd.service; then systemctl enable etcd && systemctl is-enabled etcd; fi"); err != nil {
			t.Fatalf("%s: %v: %s", m, err, out)
		}
	}
}

// testVault is a vault with one S3 bucket, and what the operator keeps outside the cluster to
// access it.
type testVault struct {
	*bench
	target string // the value of --target
	key    string // the path of the private key
	kept   []string
	yaml   string // the vault's part of salvor.yaml
}

// vault starts an S3 server that all machines can reach, and initializes a vault in it.
func (b *bench) vault() *testVault {
	b.Helper()
	endpoint := b.bucket()
	v := &testVault{bench: b, key: filepath.Join(b.TempDir(), "KEY.txt"),
		target: "s3://plane/prod?pathStyle=true&endpoint=" + url.QueryEscape(endpoint)}
	v.yaml = fmt.Sprintf(`vault:
  signingKey: ~/sign.key
  targets:
    - name: cloud
      offsite: true
      s3: {endpoint: %q, bucket: plane, prefix: prod, pathStyle: true}
  objectives: {copies: 1, media: 1, offline: 0}
`, endpoint)
	b.init()
	b.append(v.yaml)
	var made struct{ Recipient, Verify string }
	out := b.run("salvor", "vault", "init", "--new-identity", v.key, "-o", "json")
	if err := json.Unmarshal([]byte(out), &made); err != nil || made.Recipient == "" || made.Verify == "" {
		b.Fatalf("vault init: %v\n%s", err, out)
	}
	b.append(fmt.Sprintf("  recipients: [%s]\n  trusted: [%q]\n", made.Recipient, made.Verify))
	return v
}

// bucket starts an S3 server with the bucket "plane", sets its credentials in the environment, and
// returns its URL.
func (b *bench) bucket() string {
	b.Helper()
	b.s3 = s3server.StartAt(b, machine.Gateway)
	if err := os.Mkdir(filepath.Join(b.s3.Root, "plane"), 0o700); err != nil {
		b.Fatal(err)
	}
	b.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	b.Setenv("AWS_ACCESS_KEY_ID", s3server.AccessKey)
	b.Setenv("AWS_SECRET_ACCESS_KEY", s3server.SecretKey)
	profiles := filepath.Join(b.TempDir(), "aws-credentials") // `salvor protect` takes only a named profile
	b.must(os.WriteFile(profiles, []byte("[salvor]\naws_access_key_id="+s3server.AccessKey+"\naws_secret_access_key="+s3server.SecretKey+"\n"), 0o600))
	b.Setenv("AWS_SHARED_CREDENTIALS_FILE", profiles)
	return "http://" + b.s3.Endpoint
}

// append adds lines to salvor.yaml, as an editor would.
func (b *bench) append(text string) {
	b.Helper()
	f, err := os.OpenFile(filepath.Join(b.dir, "salvor.yaml"), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		b.Fatal(err)
	}
	_, err = f.WriteString(text)
	if err = errors.Join(err, f.Close()); err != nil {
		b.Fatal(err)
	}
}

// backUp takes a complete backup, test-restores it and returns its ID. It then lets the writer
// continue for a while, so that some writes are not in the backup.
func (v *testVault) backUp() string {
	v.Helper()
	v.kept = v.ledger.acknowledged()
	begin := time.Now()
	var done struct {
		Manifest struct {
			ID     string `json:"id"`
			Source string `json:"source"`
		} `json:"manifest"`
		Missing []struct {
			Text string `json:"text"`
		} `json:"missing"`
	}
	out, said, err := v.try("salvor", "backup", "-o", "json")
	if uerr := json.Unmarshal([]byte(out), &done); uerr != nil {
		v.Fatalf("backup: %v, %v\n%s%s", err, uerr, out, said)
	}
	if err != nil || len(done.Missing) > 0 {
		v.Fatalf("the backup is incomplete: %v\n%s%s", err, out, said)
	}
	v.Logf("backup %s (%s): %.1f s", done.Manifest.ID, done.Manifest.Source, time.Since(begin).Seconds())
	begin = time.Now()
	v.run("salvor", "vault", "prove", "--identity", v.key)
	v.Logf("proof: %.1f s", time.Since(begin).Seconds())
	v.run("salvor", "vault", "status")
	time.Sleep(2 * time.Second)
	return done.Manifest.ID
}

// newOperator switches to an empty operator directory, as on a new host.
func (b *bench) newOperator() {
	b.Helper()
	b.dir = b.TempDir()
}

// recover restores the control plane from the bucket. It checks that the data loss is announced
// beforehand, and that every write in the backup is restored.
func (v *testVault) recover(id string) {
	v.Helper()
	flags := []string{"--target", v.target, "--identity", v.key}
	if out := v.run("salvor", append([]string{"vault", "ls"}, flags...)...); !strings.Contains(out, id) {
		v.Fatalf("the backup %s is not listed:\n%s", id, out)
	}
	v.awaitCandidate("vault:"+id, flags)
	v.bench.recover(flags...)
	v.nodesReady()
	lost, err := v.ledger.lost()
	if err != nil {
		v.Fatal(err)
	}
	for _, name := range lost {
		if slices.Contains(v.kept, name) {
			v.Errorf("%s is lost, although it was in the backup", name)
		}
	}
	if len(lost) == 0 || len(v.kept) == 0 {
		v.Errorf("%d objects were in the backup and %d are lost, want at least one of each", len(v.kept), len(lost))
	}
	v.Logf("%d of %d objects were written after the backup and are lost", len(lost), len(v.ledger.names))
	v.scaleUp()
}

// awaitCandidate waits until diagnose chooses the candidate. It checks that diagnose does not claim
// a lossless recovery, and that recover refuses to run until the loss is accepted.
func (v *testVault) awaitCandidate(candidate string, flags []string) {
	v.Helper()
	v.until("candidate "+candidate, func() error {
		out, said, _ := v.try("salvor", append([]string{"diagnose", "-o", "json"}, flags...)...)
		var d struct {
			Scenario   string `json:"scenario"`
			Candidates []struct {
				ID     string `json:"id"`
				Chosen bool   `json:"chosen"`
				Loss   struct {
					Proven bool `json:"proven"`
				} `json:"loss"`
			} `json:"candidates"`
		}
		if err := json.Unmarshal([]byte(out), &d); err != nil {
			return fmt.Errorf("%w: %s%s", err, out, said)
		}
		for _, c := range d.Candidates {
			if c.ID == candidate && c.Chosen && d.Scenario == "all-lost" {
				if c.Loss.Proven {
					v.Errorf("diagnose claims that no data is lost: %s", out)
				}
				return nil
			}
		}
		return fmt.Errorf("got scenario %s with candidates %v", d.Scenario, d.Candidates)
	})
	if _, said, err := v.try("salvor", append([]string{"recover", "--yes"}, flags...)...); err == nil || exitCode(err) != 20 {
		v.Errorf("recover did not ask whether the loss is accepted: %v\n%s", err, said)
	}
}

func exitCode(err error) int {
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return exit.ExitCode()
	}
	return -1
}

// reinstallMachines simulates a fresh OS on the control plane machines. It kills their containers
// and removes the cluster's files, but keeps the installed packages.
func (v *testVault) reinstallMachines() {
	v.Helper()
	const line = `systemctl stop kubelet k3s
for t in $(ctr -n k8s.io tasks ls -q); do ctr -n k8s.io tasks kill -s SIGKILL $t; done
for u in etcd k3s; do systemctl disable -q $u 2>/dev/null; rm -f /etc/systemd/system/$u.service{,.env}; done; systemctl daemon-reload
rm -rf /etc/rancher /var/lib/rancher
rm -rf /var/lib/salvor /etc/kubernetes /etc/etcd.env /etc/ssl/etcd /var/lib/kubelet/config.yaml /var/lib/kubelet/kubeadm-flags.env /var/lib/kubelet/pki
! pidof etcd`
	for _, m := range v.controlPlanes() {
		if out, err := v.on(m, line); err != nil {
			v.Fatalf("reinstall %s: %v: %s", m, err, out)
		}
	}
}
