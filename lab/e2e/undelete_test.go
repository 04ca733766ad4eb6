package e2e

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// TestUndeleteBackup restores a namespace of 500 objects from an encrypted backup, and rolls that
// back while the controllers are running.
func TestUndeleteBackup(t *testing.T) {
	b := cleanLab(t)
	b.enableEncryption()
	s := b.shop(70)
	key := b.makeBackup()
	before := s.deleteNamespace()
	s.checkUndelete(before, "--source", "vault:newest", "--identity", key)
	b.run("salvor", "rollback", b.caseDir(), "--accept-loss", "unknown")
	b.kubectl("wait ns/shop --for=delete --timeout=6m")
	if out, err := b.on("worker-1", "cat /var/lib/shop/*/row"); err != nil || !strings.Contains(out, before.rows["db-0"]) {
		t.Errorf("the volumes hold %q after the rollback: %v", out, err)
	}
}

// TestUndeleteHistory restores the same namespace from etcd's history, without a backup, four
// minutes after it was deleted.
func TestUndeleteHistory(t *testing.T) {
	b := cleanLab(t)
	b.enableEncryption()
	s := b.shop(70)
	before := s.deleteNamespace()
	b.init()
	if out := b.run("salvor", "undelete"); !strings.Contains(out, "salvor undelete --all-in shop") {
		t.Errorf("the list does not suggest the command for the namespace:\n%s", lastLines(out, 20))
	}
	time.Sleep(time.Until(before.at.Add(4 * time.Minute)))
	s.checkUndelete(before)
}

// makeBackup creates a vault in a local directory and takes an encrypted backup. It returns the path
// of the private key.
func (b *bench) makeBackup() string {
	b.Helper()
	key := b.dir + "/KEY.txt"
	b.init()
	b.append(fmt.Sprintf("vault:\n  signingKey: ~/sign.key\n  targets: [{name: disk, dir: %s}]\n", b.TempDir()))
	var made struct{ Recipient, Verify string }
	b.must(json.Unmarshal([]byte(b.run("salvor", "vault", "init", "--new-identity", key, "-o", "json")), &made))
	b.append(fmt.Sprintf("  recipients: [%s]\n  trusted: [%q]\n", made.Recipient, made.Verify))
	b.run("salvor", "backup")
	return key
}

// shopState is the content of the namespace when it was deleted.
type shopState struct {
	at      time.Time
	objects map[string]fields
	rows    map[string]string // on the volumes, by pod
}

func (s *shop) objects() map[string]fields {
	s.Helper()
	all := s.userFields("-n shop widgets,secrets,cm,sa,roles,rolebindings,svc,deploy,sts,pvc,quota,pdb")
	maps.Copy(all, s.userFields("-n shop ns/shop endpoints/outside"))
	return all
}

// deleteNamespace writes to the volumes, records the namespace's content, and deletes it.
func (s *shop) deleteNamespace() shopState {
	s.Helper()
	was := shopState{objects: s.objects(), rows: map[string]string{"db-0": rand.Text(), "db-1": rand.Text()}}
	for pod, row := range was.rows {
		s.inVolume(pod, "echo "+row+" >row")
	}
	if _, err := s.on("cp-1", "cd /var/lib/etcd/member/snap && grep -q k8s:enc:aescbc:v1:shop db && ! grep -q open-sesame db"); err != nil {
		s.Fatalf("the Secrets are not encrypted at rest: %v", err)
	}
	was.at = time.Now()
	s.kubectl("delete ns shop --timeout=6m")
	return was
}

// checkUndelete checks that undelete restores everything except the objects that the webhook
// rejects, and that resume restores those once the webhook admits them.
func (s *shop) checkUndelete(was shopState, source ...string) {
	s.Helper()
	begin := time.Now()
	out, said, err := s.try("salvor", append([]string{"undelete", "--all-in", "shop", "--yes"}, source...)...)
	took := time.Since(begin)
	plan, _, _ := strings.Cut(strings.Join(strings.Fields(said), " "), "STEPS")
	if err == nil || strings.Count(plan, refusal) != 2 {
		s.Fatalf("want a plan that lists two rejections and a failed command, got error %v\n%s%s", err, out, said)
	}
	s.Logf("%v\n%s%s", err, said, out)
	s.awaitPods()
	s.logMeasurement("undelete of %d objects: %.1f s, pods run after %.1f s", len(was.objects), took.Seconds(), time.Since(begin).Seconds())
	if len(was.objects) < 500 {
		s.Errorf("the namespace has %d objects, want at least 500", len(was.objects))
	}
	admitted := maps.Clone(was.objects)
	delete(admitted, "ConfigMap/web-5")
	delete(admitted, "ConfigMap/web-6")
	s.checkSame(admitted, s.objects())
	for pod, row := range was.rows {
		if got := s.inVolume(pod, "cat row"); got != row {
			s.Errorf("%s finds %q on its volume, want %q", pod, got, row)
		}
	}
	s.lenient.Store(true)
	s.run("salvor", "resume")
	s.checkSame(was.objects, s.objects())
}

func (b *bench) checkSame(before, after map[string]fields) {
	b.Helper()
	if d := cmp.Diff(before, after); d != "" {
		b.Errorf("objects (-before +after):\n%s", lastLines(d, 150))
	}
}

// TestUndeleteSystem deletes the workloads in kube-system and the RBAC objects of CoreDNS and
// kube-proxy. After one command, DNS must resolve a Service that was created in the meantime.
func TestUndeleteSystem(t *testing.T) {
	const (
		inside = "-n kube-system deploy,ds,svc,cm,roles,rolebindings"
		rights = "-n kube-system sa/coredns sa/kube-proxy clusterrole/system:coredns clusterrolebinding/system:coredns clusterrolebinding/kubeadm:node-proxier"
	)
	b := cleanLab(t)
	b.init()
	b.until("DNS before", func() error { return b.resolves("kubernetes") })
	objects, granted := b.userFields(inside), b.userFields(rights)
	b.kubectl("delete --all --wait=false " + inside)
	b.kubectl("delete " + rights)
	b.kubectl("wait -n kube-system pods -l k8s-app --for=delete --timeout=6m")
	if b.resolves("kubernetes") == nil {
		t.Fatal("DNS answers without CoreDNS")
	}
	b.kubectl("create service clusterip meanwhile --tcp=80")
	begin := time.Now()
	out, said, err := b.try("salvor", "undelete", "--all-in", "kube-system", "--yes")
	took := time.Since(begin)
	b.Logf("%s%s", said, out)
	b.must(err)
	b.until("DNS", func() error { return b.resolves("meanwhile") })
	b.logMeasurement("undelete of kube-system: %.1f s, DNS answers after %.1f s", took.Seconds(), time.Since(begin).Seconds())
	if strings.Contains(said+out, "--conflict") || strings.Contains(said+out, "without its owner") {
		t.Error("the plan reports a conflict or restores an orphan")
	}
	// The API server has created this one again, with today's date.
	const tracking = "ConfigMap/kube-apiserver-legacy-service-account-token-tracking"
	restored := b.userFields(inside)
	delete(objects[tracking], "data")
	delete(restored[tracking], "data")
	b.checkSame(objects, restored)
	b.checkSame(granted, b.userFields(rights))
}

// resolves queries the cluster DNS for a Service in the default namespace. It queries the address
// that pods use, from the worker, so kube-proxy has to work too. The machines do not have dig.
func (b *bench) resolves(service string) error {
	query := `\x00\x01\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00` // RFC 1035, 4.1: one question
	for _, label := range []string{service, "default", "svc", "cluster", "local"} {
		query += fmt.Sprintf(`\x%02x%s`, len(label), label)
	}
	out, err := b.on("worker-1", `iptables-save -t nat | grep "10.96.0.10/32 -p udp" >/dev/null || exit 1 # the question would leave the lab
exec 3<>/dev/udp/10.96.0.10/53; printf '`+query+`\x00\x00\x01\x00\x01' | dd bs=512 iflag=fullblock status=none >&3
timeout 2 dd bs=512 count=1 status=none <&3 | od -An -tx1 -j6 -N2`)
	if err == nil && out != "00 01" {
		err = errors.New("the number of answers is " + out)
	}
	return err
}
