package status

import (
	"fmt"
	"testing"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

func twoNodes() cluster.Config {
	return cluster.Config{
		Hosts:   []cluster.Host{{Name: "a", Via: cluster.ViaSSH}, {Name: "b", Via: cluster.ViaLocal}},
		Members: []cluster.Member{{Name: "a", Host: "a"}, {Name: "b", Host: "b"}},
		Vault:   &cluster.Vault{Plain: true, Targets: []cluster.VaultTarget{{Dir: "/mnt", Hosts: []string{"a"}}, {Dir: "/mnt", Hosts: []string{"b"}}}},
	}
}

func TestSurvival(t *testing.T) {
	places := []placement{
		{target: "beside etcd", machine: "a", withEtcd: Yes},
		{target: "second disk", machine: "a", withEtcd: No},
		{target: "unread", machine: "a", withEtcd: NotKnown, mayBeShare: true},
		{target: "bucket", withEtcd: No},
	}
	members := []diagnose.MemberState{{Name: "a", State: cluster.StateServing}, {Name: "b", State: cluster.StateServing}}
	for _, c := range []struct {
		members          int
		copy, down, want string
	}{
		{1, "beside etcd", "", "no no no"},
		{2, "beside etcd", "", "no yes no"},
		{1, "second disk", "", "yes no no"},
		{1, "second disk", "bucket", "yes unknown unknown"},
		{1, "unread", "", "unknown unknown unknown"},
		{1, "bucket", "second disk", "yes yes yes"},
	} {
		s := checkSurvival(twoNodes(), members[:c.members], Backup{Copies: []string{c.copy}, Down: []string{c.down}}, backup.KeyOutside, places)
		if got := fmt.Sprintf("%s %s %s", s.EtcdFileSystems, s.OneNode, s.AllNodes); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
		r := soundExcept(s)
		if r.conclude(); r.Safe != (c.copy == "bucket") || r.PartlyProtected() {
			t.Errorf("%+v: got safe %t and partly protected %t", c, r.Safe, r.PartlyProtected())
		}
		if want := "salvor protect --target 's3://BUCKET/PREFIX?profile=NAME'"; s.AllNodes == No && r.Next != want {
			t.Errorf("got %q, want %q", r.Next, want)
		}
	}
}

func TestGeneratedSettingsMayLackTheTargetThatSurvives(t *testing.T) {
	cfg := twoNodes()
	cfg.Vault.Plain = false
	s := checkSurvival(cfg, nil, Backup{Copies: []string{"disk"}}, backup.KeyOutside, []placement{{target: "disk", machine: "a", withEtcd: Yes}})
	if got := fmt.Sprint(s.EtcdFileSystems, " ", s.OneNode, " ", s.AllNodes); got != "unknown unknown unknown" || s.State != Unknown || s.Next != nextProtect {
		t.Errorf("got %s and %+v, want only unknown answers", got, s.Check)
	}
}

func TestSafeDependsOnKeyAndObjective(t *testing.T) {
	places := []placement{{target: "etcd's disk", machine: "a", withEtcd: Yes}, {target: "second disk", machine: "a", withEtcd: No}, {target: "bucket", withEtcd: No}}
	for _, c := range []struct {
		copy     string
		key      backup.KeyState
		wanted   cluster.Disaster
		state    State
		allNodes Answer
	}{
		{"bucket", backup.KeyOutside, "", okState, Yes},
		{"bucket", backup.KeyUnconfirmed, "", Unknown, NotKnown},
		{"bucket", backup.KeyLost, "", Problem, No},
		{"bucket", backup.KeyUnconfirmed, cluster.OneNode, Remark, NotKnown},
		{"etcd's disk", backup.KeyUnconfirmed, "", Problem, No},
		{"etcd's disk", backup.KeyUnconfirmed, cluster.DamagedData, Remark, No},
		{"etcd's disk", backup.KeyLost, cluster.DamagedData, Problem, No},
		{"etcd's disk", backup.KeyOutside, cluster.EtcdFileSystems, Problem, No},
		{"second disk", backup.KeyOutside, cluster.EtcdFileSystems, Remark, No},
		{"second disk", backup.KeyOutside, cluster.OneNode, Problem, No},
	} {
		cfg := twoNodes()
		cfg.Vault.Objectives.Survives = c.wanted
		s := checkSurvival(cfg, nil, Backup{Copies: []string{c.copy}}, c.key, places)
		if s.State != c.state || s.AllNodes != c.allNodes || s.State != okState && s.Next == "" {
			t.Errorf("%+v: got %+v", c, s)
		}
	}
}

func TestOlderAgentWithBackupsOnlyOnNodesIsNotSafe(t *testing.T) {
	for wanted, safe := range map[cluster.Disaster]bool{"": false, cluster.DamagedData: true} {
		r := Report{Safe: true, Survival: &Survival{Check: Check{State: Remark}, AllNodes: No, Wanted: wanted}}
		if r.ApplyDefaultSurvival(); r.Safe != safe {
			t.Errorf("wanted %q: got safe %t, want %t", wanted, r.Safe, safe)
		}
	}
}

func TestStorageServerOnANode(t *testing.T) {
	facts := cluster.Facts{Hosts: []cluster.HostFacts{{Name: "a", Node: cluster.NodeFacts{Addresses: cluster.Is([]string{"192.0.2.1"})}}}}
	for address, want := range map[string]string{"https://s3.example": "", "https://192.0.2.1:9000": "a", "//a:/export": "a", "http://127.0.0.1": "localhost"} {
		if got := serverPlacement(twoNodes(), facts, []string{hostname(address)}).machine; got != want {
			t.Errorf("%s: got machine %q, want %q", address, got, want)
		}
	}
	for want, names := range map[string][]string{"a": {"s3.example", "192.0.2.1"}, "minio.backup.svc": {"minio.backup.svc", "192.0.2.9"}} {
		if got := serverPlacement(twoNodes(), facts, names).machine; got != want {
			t.Errorf("%s: got machine %q, want %q", names, got, want)
		}
	}
}

func TestStorageServerOnANodeThatIsDown(t *testing.T) {
	cfg := twoNodes()
	cfg.Members[0].PeerURLs = []string{"https://192.0.2.1:2380"}
	for server, want := range map[string]string{"192.0.2.1": "a", "192.0.2.9": ""} {
		if got := serverPlacement(cfg, cluster.Facts{}, []string{server}).machine; got != want {
			t.Errorf("%s: got machine %q, want %q", server, got, want)
		}
	}
}

func TestOnlyNodeDoesNotSurviveWithoutAKeyOutside(t *testing.T) {
	cfg := twoNodes()
	cfg.Hosts, cfg.Members, cfg.Vault.Objectives.Survives = cfg.Hosts[:1], cfg.Members[:1], cluster.OneNode
	for key, want := range map[backup.KeyState]Answer{backup.KeyOutside: Yes, backup.KeyUnconfirmed: NotKnown, backup.KeyLost: No} {
		s := checkSurvival(cfg, nil, Backup{Copies: []string{"bucket"}}, key, []placement{{target: "bucket", withEtcd: No}})
		if s.OneNode != want || s.State.Passed() != (want == Yes) || want != Yes && s.State != want.state() {
			t.Errorf("key state %d: got %s and %+v, want %s", key, s.OneNode, s.Check, want)
		}
	}
}

// soundExcept returns a report in which all checks but that of the survival have passed.
func soundExcept(s *Survival) (r Report) {
	for _, c := range r.Checks() {
		c.State = okState
	}
	r.Survival = s
	return r
}
