package standby

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

func TestInstallKeepsNewestIntactCopy(t *testing.T) {
	f := Dir(t.TempDir())
	take := func(data string, at int64, want string) State {
		t.Helper()
		path := string(f) + "/next"
		err := errors.Join(os.WriteFile(path, []byte(data), 0o600), f.Install(path, State{Backup: data, At: time.Unix(at, 0), SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(data)))}))
		s, _ := f.Read()
		if files, _ := os.ReadDir(string(f)); err != nil || s.Backup != want || !f.Intact(s) || data == want && len(files) != 2 {
			t.Fatalf("after %s: %+v, %v, %v", data, s, files, err)
		}
		return s
	}
	take("a", 2, "a")
	take("b", 3, "b")
	s := take("c", 1, "b")
	err := errors.Join(os.WriteFile(f.Copy(s), []byte("x"), 0o600), f.Change(func(s *State) error { s.Case, s.Pending = "fence", []string{"cp"}; return nil }))
	if s = take("c", 1, "c"); err != nil || s.Case == "" || len(s.Pending) != 1 {
		t.Errorf("got %+v, %v; want the fence to survive a new copy", s, err)
	}
}

func TestMismatches(t *testing.T) {
	ca, _ := pki.NewAuthority("ca", time.Now())
	pair, _ := ca.Issue(pki.Request{Use: pki.Server, CommonName: "api", Hosts: []string{"lb"}, NotBefore: time.Now(), NotAfter: time.Now().Add(time.Hour)})
	command := func(image, key string) bundle.Command {
		return bundle.Command{Image: image, Argv: []string{"api", "--tls-cert-file=c", "--service-account-signing-key-file=k"},
			File: func(path string) []byte { return map[string][]byte{"c": pair.Cert, "k": []byte(key)}[path] }}
	}
	s := State{Settings: Settings(command("api:v1.35.1", "key\n"))}
	if got := s.Mismatches("s", command("api:v1.35.2", "key\r\n"), "https://lb:6443"); got != nil {
		t.Errorf("got mismatches %v, want none", got)
	}
	if got := s.Mismatches("s", command("api:v1.36.1", "other"), "https://vip"); len(got) != 3 {
		t.Errorf("got mismatches %v, want version, key and name", got)
	}
}

func TestSpaceProblems(t *testing.T) {
	on := func(name string, space cluster.Known[cluster.Space]) cluster.HostFacts {
		return cluster.HostFacts{Name: name, Members: []cluster.MemberFacts{{Space: space}}}
	}
	got := State{Bytes: 1 << 30}.SpaceProblems(cluster.Facts{Hosts: []cluster.HostFacts{
		on("roomy", cluster.Is(cluster.Space{FreeBytes: 3 << 30})), on("unseen", cluster.Known[cluster.Space]{}), on("full", cluster.Is(cluster.Space{Path: "/d", FreeBytes: 2 << 30})),
	}})
	if want := "[full: /d has 2048 MiB free, but a takeover needs 2304 MiB.]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}
