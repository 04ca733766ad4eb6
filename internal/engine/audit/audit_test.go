package audit

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

func passingInput() Input {
	s := Input{Facts: stories.Serving().Facts, Objects: cluster.Is(inventory.New()), Hosts: map[string]cluster.Known[HostFacts]{},
		Backups: cluster.Is(Backups{Proven: true, Missing: cluster.Is([]i18n.Text{})})}
	s.Drill = cluster.Is(Drill{At: s.Facts.At.AddDate(0, -3, 0)})
	cfg := &s.Facts.Config
	cfg.Vault, cfg.Backup, cfg.Watch.Every, cfg.Runbook.Contacts = &cluster.Vault{Plain: true}, &cluster.Backup{Schedule: "@daily", Listen: ":1"}, 1, []cluster.Contact{{}}
	cfg.Kubernetes = cluster.ControlPlane{LoadBalancer: "https://lb", Nodes: []cluster.Node{{API: "https://a:6443", APIServer: cluster.Component{Systemd: "a"}}}}
	for i, h := range cfg.Hosts {
		cfg.Hosts[i].Via = cluster.ViaSSH
		cfg.Hosts[i].Zone, s.Facts.Hosts[i].Node.Clock.Value.Synchronized = h.Name, cluster.Is(true)
		s.Facts.Hosts[i].Node.Clock.OK = true
		s.Certificates = append(s.Certificates, certs.HostReport{Host: h.Name, List: &certs.List{At: s.Facts.At}})
		s.Hosts[h.Name] = cluster.Is(HostFacts{Boot: h.Name, Backends: map[string]bool{"api": true}})
	}
	return s
}

func TestGrades(t *testing.T) {
	ends := func(use string, days int) func(*Input) {
		return func(s *Input) {
			c := cluster.Certificate{Use: use, NotAfter: s.Facts.At.AddDate(0, 0, days)}
			s.Certificates = []certs.HostReport{{List: &certs.List{At: s.Facts.At, Certificates: []certs.Certificate{{Certificate: c}}}}}
		}
	}
	first := func(m HostFacts) func(*Input) { return func(s *Input) { s.Hosts["hm1"] = cluster.Is(m) } }
	for _, x := range []struct {
		want  string
		spoil func(*Input)
	}{
		{"pass", ends("server", 31)},
		{"warn certificates", ends("server", 29)},
		{"fail certificates", ends("ca", 80)},
		{"unknown certificates", func(s *Input) {
			s.Facts.Config.Kubernetes.Nodes[0].Host, s.Certificates = "hm1", []certs.HostReport{{Host: "hm1", List: &certs.List{}}}
		}},
		{"warn health", func(s *Input) {
			s.Diagnosis.Findings = []rules.Finding{{Code: "a", Severity: rules.Info}, {Severity: rules.Warning, CausedBy: []rules.Code{"a"}}}
		}},
		{"unknown health", func(s *Input) { s.Diagnosis.Unjudged = []rules.Unjudged{{Why: "no log"}} }},
		{"fail health", func(s *Input) { s.Diagnosis.Findings = []rules.Finding{{Severity: rules.Critical}} }},
		{"fail backups", func(s *Input) { s.Backups.Value.Proven = false }},
		{"warn backups", func(s *Input) { s.Backups.Value.Unmet = []i18n.Text{{}} }},
		{"fail keys", func(s *Input) { s.Backups.Value.Missing.Value = []i18n.Text{{}} }},
		{"warn drill", func(s *Input) { s.Drill.Value.At = s.Facts.At.AddDate(0, -4, 0) }},
		{"warn drill", func(s *Input) { s.Drill.Value.Findings = []i18n.Text{{}} }},
		{"unknown backups alarm", func(s *Input) { s.Facts.Config.Vault.Plain, s.Facts.Config.Backup = false, nil }},
		{"fail drill", func(s *Input) { s.Drill.Value.Failed = true }},
		{"fail health", func(s *Input) { s.Diagnosis.Level.Availability = diagnose.T2 }},
		{"unknown drill", func(s *Input) { s.Drill = cluster.Unknown[Drill]("away") }},
		{"unknown drill", func(s *Input) {
			s.Facts.Config.Kubernetes, s.Drill = cluster.ControlPlane{}, cluster.Unknown[Drill]("not trusted")
		}},
		{"pass", func(s *Input) { s.Facts.Config.Kubernetes, s.Drill = cluster.ControlPlane{}, cluster.Is(Drill{}) }},
		{"unknown standby", func(s *Input) { s.Facts.Config.Standby.Of = "first.yaml" }},
		{"warn power", func(s *Input) { s.Facts.Config.Power.UPS = "ups@localhost" }},
		{"pass", func(s *Input) {
			s.Facts.Config.Power.UPS, s.Facts.Config.Hooks.PowerOn = "ups@localhost", []string{"wake"}
		}},
		{"warn alarm", func(s *Input) { s.Facts.Config.Backup = nil }},
		{"warn clocks", func(s *Input) { s.Facts.Hosts[0].Node.Clock.Value.Synchronized.Value = false }},
		{"pass", func(s *Input) {
			s.Facts.Config.Hosts[0].Via, s.Facts.Hosts[0].Node = cluster.ViaChild, cluster.NodeFacts{}
		}},
		{"warn failure-domains", func(s *Input) { s.Facts.Config.Hosts[0].Zone = "hm2" }},
		{"unknown failure-domains", func(s *Input) { s.Facts.Config.Hosts[0].Zone = "" }},
		{"fail failure-domains", first(HostFacts{Boot: "hm2"})},
		{"warn load-balancer", first(HostFacts{Backends: map[string]bool{"api": false}})},
		{"warn rebuild", first(HostFacts{Stock: OfflineSet{Absent: []string{"pause"}}})},
		{"warn rebuild", first(HostFacts{Stock: OfflineSet{WithoutLayers: []string{"pause"}}})},
		{"warn load-balancer", func(s *Input) {
			k := &s.Facts.Config.Kubernetes
			k.Nodes = append(k.Nodes, cluster.Node{Host: "hm2", API: "https://b:6443", APIServer: cluster.Component{Systemd: "b"}})
			s.Facts.Config.Hosts[1].Address, s.Certificates = "root@lb", s.Certificates[2:]
		}},
		{"warn api-versions", first(HostFacts{Dropped: cluster.Is(map[string]string{"old": "1.40"})})},
		{"warn volumes", func(s *Input) { s.Objects.Value.Volumes = []inventory.Volume{{Phase: "Bound"}} }},
		{"unknown failure-domains write-caches load-balancer rebuild api-versions", func(s *Input) { s.Hosts["hm1"] = cluster.Unknown[HostFacts]("away") }},
	} {
		s := passingInput()
		x.spoil(&s)
		a := Evaluate(s)
		got := a.Grade.String()
		for _, i := range a.Items {
			if i.Grade != pass {
				got += " " + i.Check
			}
		}
		if got != x.want {
			t.Errorf("got %q, want %q", got, x.want)
		}
	}
}

func TestOnlyAPassedCheckIsTitledWithTheGoodState(t *testing.T) {
	for grade, want := range map[Grade]string{pass: "Every PVC has a backup", Unknown: "PVC backups", Warn: "PVC backups", Fail: "PVC backups"} {
		if got := (Item{Check: "volumes", Grade: grade}).Title().String(); got != want {
			t.Errorf("%s: got %q, want %q", grade, got, want)
		}
	}
	for _, item := range Evaluate(passingInput()).Items {
		if title := item.Title(); title.IsZero() || title.String() == item.Check {
			t.Errorf("%s has no title", item.Check)
		}
	}
}

func TestHAProxy(t *testing.T) {
	got := backends(`defaults
  default-server check
backend kubeadm
  option httpchk
  http-check send meth GET uri /readyz
  server a 10.0.0.1:6443
backend tcp
  # option httpchk GET /readyz
  server a 10.0.0.1:6443
backend web
  server a 10.0.0.1:80
defaults
  option httpchk GET /readyz
listen never
  server a 10.0.0.1:6443
backend inherited
  server a 10.0.0.1:6443 check
backend healthz
  server a 10.0.0.1:6443 check
  option httpchk GET /healthz`, passingInput().Facts.Config)
	if fmt.Sprint(got) != "map[healthz:false inherited:true kubeadm:true never:false tcp:false]" {
		t.Errorf("got %v, want true only for the backends that check /readyz", got)
	}
}

func TestUnflushed(t *testing.T) {
	sys := t.TempDir()
	for name, kernel := range map[string]string{"vda": "write back", "vdc": "write through"} {
		at := sys + "/block/" + name
		if err := errors.Join(os.MkdirAll(at+"/queue", 0o700), os.WriteFile(at+"/queue/write_cache", []byte(kernel), 0o600), os.WriteFile(at+"/cache_type", []byte("write back\n"), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	for dir, want := range map[string]string{"/etcd/wal": "[/etcd (nobarrier)]", "/etcd2": "[]", "/hidden": "[" + sys + "/block/vdc/queue/write_cache]"} {
		if got := unflushed("/dev/vdb /etcd ext4 rw,nobarrier 0 0\n/dev/vda1 / ext4 rw 0 0\n/dev/vdc1 /hidden xfs rw 0 0\n", dir, sys); fmt.Sprint(got) != want {
			t.Errorf("%s: got %v, want %s", dir, got, want)
		}
	}
}

func TestHAProxyUsesConfiguredFile(t *testing.T) {
	cfg := passingInput().Facts.Config
	cfg.Balancer.File = t.TempDir() + "/api.cfg"
	err := os.WriteFile(cfg.Balancer.File, []byte("backend api\n  server a 10.0.0.1:6443\n"), 0o600)
	m, failed := Observe(t.Context(), cfg, "lb")
	if err = errors.Join(err, failed); err != nil || fmt.Sprint(m.Backends) != "map[api:false]" {
		t.Errorf("%v, %v; want the backend api", m.Backends, err)
	}
}

func TestAnUnreadTargetMayHaveBackups(t *testing.T) {
	s := passingInput()
	s.Backups.Value = Backups{Partial: true}
	for _, item := range Evaluate(s).Items {
		if (item.Check == "backups" || item.Check == "keys") && !strings.Contains(strings.ToLower(fmt.Sprint(item.Notes)), "unknown") {
			t.Errorf("%s: got %v, want unknown", item.Check, item.Notes)
		}
	}
}

// pass is the result of a check that has passed.
var pass = verdict.Pass[grades](verdict.Read("test", nil))
