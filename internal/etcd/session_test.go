package etcd_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/test/wait"
)

// TestPasswords queries an etcd with auth enabled, using the right password, a wrong one and none,
// and then without the quorum that a login needs.
func TestPasswords(t *testing.T) {
	t.Parallel()
	all := startCluster(t, 3)
	as := func(password string) cluster.TLS {
		path := filepath.Join(t.TempDir(), "password")
		if err := os.WriteFile(path, []byte(password+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		return cluster.TLS{User: "root", PasswordFile: path}
	}
	live := func(files cluster.TLS) cluster.Known[cluster.LiveMember] {
		return etcd.Live(wait.Context(t), all[1].Member, files)
	}
	if l := live(as("secret")); !l.Value.Linearizable.Value {
		t.Fatalf("auth disabled: got %+v, want a healthy member", l)
	}
	raw := rawClient(t, all[0].Member)
	for _, do := range []func() error{
		func() error { _, err := raw.RoleAdd(t.Context(), "root"); return err },
		func() error { _, err := raw.UserAdd(t.Context(), "root", "secret"); return err },
		func() error { _, err := raw.UserGrantRole(t.Context(), "root", "root"); return err },
		func() error { _, err := raw.AuthEnable(t.Context()); return err },
	} {
		if err := do(); err != nil {
			t.Fatal(err)
		}
	}
	l := live(as("secret"))
	for range 5 { // the test host may be overloaded
		if l.Reason == cluster.ReasonSilent {
			l = live(as("secret"))
		}
	}
	if !l.Value.Linearizable.Value || len(l.Value.Members.Value) != 3 {
		t.Errorf("correct password: got %+v, want a healthy member", l)
	}
	for name, files := range map[string]cluster.TLS{"nobody": {}, "a wrong password": as("Secret")} {
		if l := live(files); l.Reason != cluster.ReasonLogin && l.Value.Linearizable.Reason != cluster.ReasonLogin {
			t.Errorf("%s: got %+v, want a login failure", name, l)
		}
	}
	c, err := etcd.Dial(t.Context(), all[1].ClientURLs, as("secret"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if s, err := c.SaveSnapshot(wait.Context(t), filepath.Join(t.TempDir(), "s.db"), nil); err != nil || s.Bytes == 0 {
		t.Errorf("a snapshot: %+v, %v", s, err)
	}
	for name, files := range map[string]cluster.TLS{"no file": {User: "root", PasswordFile: "/nowhere"}, "an empty one": as("")} {
		if _, err := etcd.Dial(t.Context(), all[1].ClientURLs, files); err == nil {
			t.Errorf("%s: Dial succeeded, want an error about the password file", name)
		}
	}
	all[0].stop()
	all[2].stop()
	if l := live(as("secret")); l.Reason != cluster.ReasonSilent && (!l.Value.Linearizable.OK || l.Value.Linearizable.Value) {
		t.Errorf("without a quorum: got %+v, want a timeout or no quorum", l)
	}
}

// TestLearnerWithPasswords checks that a learner, which rejects logins, reports its status with a
// token from another member.
func TestLearnerWithPasswords(t *testing.T) {
	t.Parallel()
	all, start := prepareMembers(t, 2)
	members := []cluster.Member{all[0].Member, all[1].Member}
	if err := start(0, cluster.InitialCluster(members[:1]), "new"); err != nil {
		t.Fatal(err)
	}
	<-all[0].server.Server.ReadyNotify()
	ctx, raw := wait.Context(t), rawClient(t, members[0])
	files := cluster.TLS{User: "root", PasswordFile: filepath.Join(t.TempDir(), "password")}
	for _, do := range []func() error{
		func() error { _, err := dial(t, members[0]).AddLearner(ctx, members[1].PeerURLs); return err },
		func() error { return start(1, cluster.InitialCluster(members), "existing") },
		func() error { _, err := raw.RoleAdd(ctx, "root"); return err },
		func() error { _, err := raw.UserAdd(ctx, "root", "secret"); return err },
		func() error { _, err := raw.UserGrantRole(ctx, "root", "root"); return err },
		func() error { _, err := raw.AuthEnable(ctx); return err },
		func() error { return os.WriteFile(files.PasswordFile, []byte("secret"), 0o600) },
	} {
		if err := do(); err != nil {
			t.Fatal(err)
		}
	}
	for ctx.Err() == nil && !all[1].server.Server.AuthStore().IsAuthEnabled() {
		time.Sleep(20 * time.Millisecond)
	}
	l := etcd.Live(ctx, members[1], files, members...)
	for try := 0; try < 5 && !l.OK; try++ { // the test host may be overloaded
		l = etcd.Live(ctx, members[1], files, members...)
	}
	if !l.Value.Learner {
		t.Errorf("got %+v, want a learner", l)
	}
}

// TestPasswordFiles reads files as various editors save them. Spaces are part of the password.
func TestPasswordFiles(t *testing.T) {
	for _, saved := range []string{"pä ", "pä \n", "pä \r\n", "\ufeffpä \r\n", "\xff\xfep\x00\xe4\x00 \x00\r\x00\n\x00"} {
		files := cluster.TLS{User: "root", PasswordFile: filepath.Join(t.TempDir(), "password")}
		if err := os.WriteFile(files.PasswordFile, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := etcd.Password(files); got != "pä " || err != nil {
			t.Errorf("file %q: got %q, %v; want \"pä \"", saved, got, err)
		}
	}
}
