package execute

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/base/checksum"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/permit"
	"github.com/salvor-project/salvor/internal/engine/run/internal/selinux"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/test/wait"
)

// The test runs each action twice on one cluster: it replaces a lost member, clears a quota alarm, and
// rebuilds the cluster from one survivor. It is a single test because starting a cluster is slow.
func TestIntegrationActionsOnRealCluster(t *testing.T) {
	s := newStory(t)
	s.replaceLost()
	s.clearQuotaAlarm()
	s.rebuild()
}

// put writes a key, and retries after a timeout.
func (s story) put(key, value string) error {
	kv, err := s.c.Client("m1")
	if err != nil {
		s.Fatal(err)
	}
	defer kv.Close()
	return s.retryTimeouts(func() error {
		_, err := kv.Put(s.ctx, key, value)
		return err
	})
}

func (s story) member(name string) cluster.Member {
	m, ok := s.cfg.Member(name)
	if !ok {
		s.Fatal("no member", name)
	}
	return m
}

func (s story) status(name string) cluster.LiveMember {
	s.Helper()
	var v cluster.LiveMember
	err := s.retryTimeouts(func() (err error) {
		v, err = s.env(name).statusOf(s.ctx, s.member(name))
		return err
	})
	if err != nil {
		s.Fatal(err)
	}
	return v
}

// replaceLost removes m3's data dir, and adds m3 again as a learner.
func (s story) replaceLost() {
	m3 := s.member("m3")
	for i := range 50 {
		if err := s.put(fmt.Sprintf("/registry/%d", i), "v"); err != nil {
			s.Fatal(err)
		}
	}
	old := s.status("m3").MemberID
	s.twice("m3", action.StopMember{Member: "m3"})
	aside := action.SetAside{From: m3.DataDir, To: m3.DataDir + ".aside"}
	s.twice("m3", aside)
	s.checkUnknownMember(old)
	s.twice("m1", action.RemoveMember{Through: "m2", ID: old, Name: "m3"})
	if _, err := Do(s.ctx, permit.Grant(), s.env("m1"), action.PromoteLearner{Through: "m1", Name: "m3", PeerURLs: m3.PeerURLs}, nil); err == nil {
		s.Error("a member that does not exist was promoted")
	}
	e := into[cluster.MemberEntry](s, s.twice("m1", action.AddLearner{Through: "m1", Name: "m3", PeerURLs: m3.PeerURLs, NotID: old}))
	if e.ID == old || !e.Learner {
		s.Fatalf("got %+v, want a learner with a new ID", e)
	}
	var clients []string
	for _, m := range []string{"m3", "m1", "m2"} {
		clients = append(clients, s.member(m).ClientURLs...)
	}
	st := into[Started](s, s.twice("m3", action.StartMember{Member: "m3", Clients: clients}))
	if !strings.Contains(st.InitialCluster, "m3="+m3.PeerURLs[0]) || strings.Count(st.InitialCluster, "=") != 3 {
		s.Errorf("got initial cluster %s, want three members including m3", st.InitialCluster)
	}
	s.twice("m1", action.PromoteLearner{Through: "m1", Name: "m3", PeerURLs: m3.PeerURLs})
	s.do("m1", action.AwaitQuorum{Member: "m3", Voters: 3})
	canary := action.Canary{Through: "m1", Members: []string{"m1", "m2", "m3"}, Case: "c1"}
	first, again := into[CanaryResult](s, s.do("m1", canary)), into[CanaryResult](s, s.do("m1", canary))
	if first.Revision == 0 || again.Revision <= first.Revision {
		s.Errorf("got canary revisions %d and %d, want them to increase", first.Revision, again.Revision)
	}
	s.checkWrongCanary(first.Key)
}

// checkWrongCanary checks that a different value or a missing key fails the canary.
func (s story) checkWrongCanary(key string) {
	s.Helper()
	c, err := s.env("m2").dial(s.ctx, "m2")
	if err != nil {
		s.Fatal(err)
	}
	defer c.Close()
	for at, want := range map[string]string{key: "the value differs", key + "-gone": "is missing"} {
		if err := s.retryTimeouts(func() error { return readCanary(s.ctx, c, at, "a value from elsewhere") }); err == nil || !strings.Contains(err.Error(), want) {
			s.Errorf("%s: got %v, want %q", at, err, want)
		}
	}
}

// checkUnknownMember sends requests through a member that does not respond and that the other
// members' cluster does not list. Their responses must not be used.
func (s story) checkUnknownMember(id cluster.ID) {
	s.Helper()
	env := s.env("m1")
	env.Config.Members = slices.Clone(env.Config.Members)
	m3 := &env.Config.Members[2]
	m3.PeerURLs = []string{"https://127.0.0.1:1"}
	ask := func(a action.RemoveMember) (st action.State, err error) {
		err = s.retryTimeouts(func() error {
			ctx, cancel := context.WithTimeout(s.ctx, wait.StallLimit)
			defer cancel()
			st, _, err = Done(ctx, env, a)
			return err
		})
		return st, err
	}
	if st, err := ask(action.RemoveMember{Through: "m3", ID: id + 1, Name: "m3"}); st != action.Unsure || err == nil || !strings.Contains(err.Error(), "has no member m3") {
		s.Errorf("through an unknown member: got %s, %v; want Unsure", st, err)
	}
	// m2 is unreachable from here, but the quorum lists it.
	env.Config.Members[1].ClientURLs = m3.ClientURLs
	if st, err := ask(action.RemoveMember{Through: "m2", ID: id, Name: "m3"}); st != action.No || err != nil {
		s.Errorf("through an unreachable member: got %s, %v; want No from another member", st, err)
	}
}

// clearQuotaAlarm fills the cluster until it raises NOSPACE, and then frees the space.
func (s story) clearQuotaAlarm() {
	// The members' files differ in size by several values, and the first full one raises the alarm. Small
	// values bring all of them above 80% of the quota, where Defragment does not count as done.
	value := strings.Repeat("x", 128<<10)
	var err error
	for i := 0; err == nil; i++ {
		if err = s.put("/fill", value); i > 320 {
			s.Fatal("the quota is not enforced")
		}
	}
	if !strings.Contains(err.Error(), "database space exceeded") {
		s.Fatalf("filling the db failed with %v, want a quota error", err)
	}
	s.is("m1", action.DisarmAlarm{Through: "m1", Type: "NOSPACE"}, action.No)
	s.twice("m2", action.SaveSnapshot{Member: "m2", Out: s.file("m2", "before.db")})
	s.twice("m1", action.Compact{Through: "m1", Revision: s.status("m1").Revision})
	order := s.leaderFirst()
	before := s.status(order[0]).Term
	for i, name := range order {
		d := into[Defragmented](s, s.twice(name, action.Defragment{Member: name}))
		if d.BytesAfter > 4<<20 || d.BytesBefore < 8<<20 { // half the quota, because the file grows faster than the data
			s.Errorf("%s: got %+v, want at least 8 MiB before and at most 4 MiB after", name, d)
		}
		// The old leader may be elected again after the transfer, so compare the term.
		if i == 0 && s.status(name).Term == before {
			s.Errorf("the leader %s was defragmented without transferring its leadership", name)
		}
	}
	s.twice("m1", action.DisarmAlarm{Through: "m1", Type: "NOSPACE"})
	if err := s.put("/fill", "small"); err != nil {
		s.Errorf("write after clearing the alarm: %v", err)
	}
}

// leaderFirst returns the members with the current leader first, so that it has to transfer its
// leadership.
func (s story) leaderFirst() []string {
	for range wait.Attempts() {
		for i, name := range []string{"m1", "m2", "m3"} {
			if st := s.status(name); st.Leader == st.MemberID {
				return slices.Concat([]string{name}, slices.Delete([]string{"m1", "m2", "m3"}, i, i+1))
			}
		}
	}
	s.Fatal("no member leads")
	return nil
}

// refuses checks that an image other than the planned one is rejected.
func (s story) refuses(a action.CheckImage) {
	s.Helper()
	if _, err := Do(s.ctx, permit.Grant(), s.env("m1"), a, nil); err == nil {
		s.Error("a file other than the planned one was accepted")
	}
}

// checkCachedSums checks that a salvage has cached the true checksums of its image.
func (s story) checkCachedSums(image datadir.Report) {
	b, err := os.ReadFile(image.Image)
	crc := checksum.NewCRC()
	crc.Write(b)
	want := checksum.Sums{SHA256: image.SHA256, CRC: crc.Sum32()}
	if got, _ := checksum.Load(image.Image); err != nil || got != want {
		s.Errorf("cached checksums = %+v (%v), want %+v", got, err, want)
	}
}

// rebuild builds a new cluster from m1's files.
func (s story) rebuild() {
	before := s.content("m1")
	initial := cluster.InitialCluster(s.cfg.Members)
	old := s.status("m1").ClusterID
	s.all(func(m cluster.Member) action.Action { return action.StopMember{Member: m.Name} })
	m1 := s.member("m1")
	salvage := action.Salvage{DB: filepath.Join(m1.DataDir, "member", "snap", "db"), WALDir: m1.WAL(), Out: s.file("m1", "image.db")}
	image := into[datadir.Report](s, s.twice("m1", salvage))
	if image.Content != before {
		s.Errorf("salvaged %+v, want %+v", image.Content, before)
	}
	s.checkCachedSums(image)
	checked := into[Image](s, s.do("m1", action.CheckImage{Path: salvage.Out, SHA256: image.SHA256}))
	if checked.Content != before || checked.Revision != image.Revision {
		s.Errorf("CheckImage returned %+v, want the salvaged content and revision", checked)
	}
	s.refuses(action.CheckImage{Path: salvage.Out, SHA256: "00"})
	if landed, err := datadir.VerifyReceived(s.ctx, salvage.Out, func(_, _ []byte) {}); err != nil || landed.Save() != nil {
		s.Fatal(err)
	}
	checked.Preverified = true // the other fields are unchanged
	if again := into[Image](s, s.do("m1", action.CheckImage{Path: salvage.Out, SHA256: image.SHA256})); again != checked {
		s.Errorf("got %+v from the file, but %+v from the stored result", checked, again)
	}
	s.refuses(action.CheckImage{Path: salvage.Out, SHA256: "00"})
	builds := map[string]action.BuildMember{}
	for _, m := range s.cfg.Members {
		b := action.BuildMember{Member: m.Name, Image: salvage.Out, Dir: m.DataDir + ".new", Name: m.Name, PeerURLs: m.PeerURLs,
			InitialCluster: initial, Token: "fresh", Bump: 1000, OwnerFrom: m.DataDir}
		builds[m.Name] = b
		s.buildAndCheckOwner(m, b)
		s.twice(m.Name, action.SetAside{From: m.DataDir, To: m.DataDir + ".old"})
		s.twice(m.Name, action.PutInPlace{From: b.Dir, To: m.DataDir})
		s.is(m.Name, b, action.Yes)
	}
	s.is("m1", salvage, action.Yes)
	s.is("m1", action.AwaitQuorum{Member: "m1", Voters: 3}, action.No)
	for range 2 {
		s.all(func(m cluster.Member) action.Action { return action.StartMember{Member: m.Name} })
	}
	s.is("m1", action.StartMember{Member: "m1"}, action.Yes)
	if _, err := Do(s.ctx, permit.Grant(), s.env("m1"), action.SetAside{From: m1.DataDir, To: m1.DataDir + ".x"}, nil); err == nil {
		s.Error("the data dir of a running member was moved aside")
	}
	s.do("m1", action.AwaitQuorum{Member: "m1", Voters: 3})
	s.is("m1", action.AwaitQuorum{Member: "m1", Voters: 3}, action.Yes)
	s.is("m1", action.AwaitQuorum{Member: "m1", Voters: 4}, action.No)
	s.is("m1", builds["m1"], action.Yes)
	now := s.status("m1")
	if now.ClusterID == old || now.Revision != image.Revision+1000 {
		s.Errorf("cluster %s at revision %d, was %s at %d", now.ClusterID, now.Revision, old, image.Revision)
	}
	for _, m := range s.cfg.Members {
		got := s.content(m.Name)
		got.Revision = before.Revision
		if got != before {
			s.Errorf("%s holds %+v, want %+v", m.Name, got, before)
		}
	}
	s.do("m2", action.Canary{Through: "m2", Members: []string{"m1", "m2", "m3"}, Case: "c1"})
}

// buildAndCheckOwner builds a member and, if run as root, checks that the files have the old owner.
func (s story) buildAndCheckOwner(m cluster.Member, b action.BuildMember) {
	s.Helper()
	if os.Geteuid() != 0 {
		s.twice(m.Name, b)
		return
	}
	if err := os.Chown(m.DataDir, 4711, 4712); err != nil {
		s.Fatal(err)
	}
	label := []byte("system_u:object_r:etcd_var_lib_t:s0\x00")
	if err := selinux.SetLabel(m.DataDir, label); err != nil {
		s.Fatal(err)
	}
	s.twice(m.Name, b)
	if got := selinux.Label(filepath.Join(b.Dir, "member", "wal")); !bytes.Equal(got, selinux.Label(m.DataDir)) {
		s.Errorf("the SELinux context of the WAL is %q, want %q", got, selinux.Label(m.DataDir))
	}
	info, err := os.Stat(filepath.Join(b.Dir, "member", "snap", "db"))
	if err != nil {
		s.Fatal(err)
	}
	if st := info.Sys().(*syscall.Stat_t); st.Uid != 4711 || st.Gid != 4712 {
		s.Errorf("the db belongs to %d:%d, want 4711:4712", st.Uid, st.Gid)
	}
}

// content returns the content fingerprint of one member.
func (s story) content(name string) cluster.Content {
	s.Helper()
	c, err := etcd.Dial(s.ctx, s.member(name).ClientURLs, s.cfg.Client)
	if err != nil {
		s.Fatal(err)
	}
	defer c.Close()
	got, err := c.Content(s.ctx, 0)
	if err != nil {
		s.Fatal(err)
	}
	return got
}

// The test moves directories without any etcd.
func TestMoveDirectories(t *testing.T) {
	dir := t.TempDir()
	from, to := filepath.Join(dir, "a"), filepath.Join(dir, "b")
	s := story{T: t, ctx: t.Context(), cfg: cluster.Config{Members: []cluster.Member{{Name: "m", Host: "h", DataDir: from}}}}
	env := Env{Config: s.cfg, Host: "h", CaseDir: filepath.Join(dir, "case")}
	h := func(a action.Action) (action.State, error) {
		st, _, err := Done(s.ctx, env, a)
		return st, err
	}
	do := func(a action.Action) error { _, err := Do(s.ctx, permit.Grant(), env, a, nil); return err }
	expect := func(what string, a action.Action, want action.State) {
		t.Helper()
		if got, err := h(a); got != want || err != nil {
			t.Errorf("%s: %s is %s, want %s (%v)", what, a.Kind(), got, want, err)
		}
	}
	aside, place := action.SetAside{From: from, To: to}, action.PutInPlace{From: from, To: to}
	expect("neither", aside, action.No) // the absence still has to be recorded
	expect("neither", place, action.Unsure)
	if do(place) == nil {
		t.Error("PutInPlace succeeded without a source, want an error")
	}
	mustWrite(t, filepath.Join(from, "f"))
	expect("only from", aside, action.No)
	expect("only from", place, action.No)
	if err := os.Mkdir(to, 0o700); err != nil {
		t.Fatal(err)
	}
	expect("from and an empty to", place, action.No)
	if err := do(place); err != nil {
		t.Error(err)
	}
	expect("only to", place, action.Yes)
	expect("only to", aside, action.Yes)
	mustWrite(t, filepath.Join(from, "g"))
	expect("both", place, action.Unsure)
	expect("both", aside, action.Yes)
	if do(place) == nil {
		t.Error("an existing directory was replaced")
	}
	if err := durable.Rename(from, to); err == nil {
		t.Error("rename replaced a directory that is not empty")
	}
	for _, f := range []string{filepath.Join(from, "g"), filepath.Join(to, "f")} {
		if _, err := os.Stat(f); err != nil {
			t.Error(err)
		}
	}
}

// Once SetAside has found nothing to move, it never moves a directory that appears later.
func TestSetAsideIgnoresLaterDirectory(t *testing.T) {
	dir := t.TempDir()
	env := Env{Config: cluster.Config{}, Host: "h", CaseDir: filepath.Join(dir, "case")}
	a := action.SetAside{From: filepath.Join(dir, "a"), To: filepath.Join(dir, "b")}
	for _, when := range []string{"first", "again", "with a later directory"} {
		raw, err := Do(t.Context(), permit.Grant(), env, a, nil)
		var m action.Moved
		if err != nil || json.Unmarshal(raw, &m) != nil || !m.NothingThere() {
			t.Errorf("%s: got %s, %v; want NothingThere", when, raw, err)
		}
		if st, _, err := Done(t.Context(), env, a); st != action.Yes || err != nil {
			t.Errorf("%s: done is %s, %v; want Yes", when, st, err)
		}
		mustWrite(t, filepath.Join(a.From, "f"))
	}
	if _, err := os.Stat(filepath.Join(a.From, "f")); err != nil {
		t.Errorf("a later directory was moved aside: %v", err)
	}
}

func mustWrite(t *testing.T, path string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
}

// Actions refuse members on another host, and unknown members.
func TestWrongHost(t *testing.T) {
	env := Env{Config: cluster.Config{Members: []cluster.Member{{Name: "m", Host: "other"}}}, Host: "h"}
	for _, a := range []action.Action{action.StopMember{Member: "m"}, action.StopMember{Member: "x"}, action.CopyFiles{}} {
		if st, _, err := Done(t.Context(), env, a); err == nil || st != action.Unsure {
			t.Errorf("Done(%+v) = %s, %v; want Unsure and an error", a, st, err)
		}
		synctest.Test(t, func(t *testing.T) {
			begin := time.Now()
			if _, err := Do(t.Context(), permit.Grant(), env, a, nil); err == nil || time.Since(begin) > 0 {
				t.Errorf("do %+v: %v after %s, want an error without retries", a, err, time.Since(begin))
			}
		})
	}
}

// Both Do and Done report that a directory without files is empty.
func TestSetAsideReportsEmptyDirectory(t *testing.T) {
	for name, empty := range map[string]bool{"wiped": true, "filled": false} {
		dir := filepath.Join(t.TempDir(), "etcd")
		env := Env{Config: cluster.Config{}, Host: "h", CaseDir: t.TempDir()}
		if err := os.MkdirAll(filepath.Join(dir, "member", "snap"), 0o700); err != nil {
			t.Fatal(err)
		}
		if !empty {
			mustWrite(t, filepath.Join(dir, "member", "snap", "db"))
		}
		a := action.SetAside{From: dir, To: dir + ".aside"}
		raw, err := Do(t.Context(), permit.Grant(), env, a, nil)
		var m action.Moved
		if err != nil || json.Unmarshal(raw, &m) != nil || m.Empty != empty {
			t.Errorf("%s: Do returned %s, %v; want Empty = %t", name, raw, err, empty)
		}
		if _, raw, err = Done(t.Context(), env, a); err != nil || json.Unmarshal(raw, &m) != nil || m.Empty != empty {
			t.Errorf("%s: Done returned %s, %v; want Empty = %t", name, raw, err, empty)
		}
	}
}
