package protect

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/s3"
	"github.com/salvor-project/salvor/test/s3server"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func discovered() cluster.Config {
	cfg := cluster.Config{Cluster: "prod"}
	for i := 1; i <= 3; i++ {
		name, ip := fmt.Sprint("cp-", i), fmt.Sprint("192.0.2.", i)
		cfg.Hosts = append(cfg.Hosts, cluster.Host{Name: name, Via: cluster.ViaSSH, Address: "root@" + ip, Identities: []string{"/keys/operator"}})
		cfg.Members = append(cfg.Members, cluster.Member{Name: name, Host: name, DataDir: "/var/lib/etcd", Run: cluster.Supervisor{Systemd: "etcd"},
			ClientURLs: []string{"http://" + ip + ":2379"}, PeerURLs: []string{"http://" + ip + ":2380"}})
	}
	return cfg
}

// fresh returns the setup of a cluster without agents, with one bucket as its target.
func fresh(t *testing.T) *Setup {
	s3server.IsolateAWS(t)
	for name, value := range map[string]string{"HOME": t.TempDir(), "SALVOR_SSH_CONFIG": "none", "AWS_ACCESS_KEY_ID": "admin", "AWS_SECRET_ACCESS_KEY": "personal", "AWS_SESSION_TOKEN": ""} {
		t.Setenv(name, value)
	}
	writeProfiles(t, "")
	cfg := discovered()
	cfg.Vault = &cluster.Vault{Targets: []cluster.VaultTarget{{Name: "s3", S3: &cluster.VaultS3{Endpoint: "http://127.0.0.1:1", Bucket: "bucket", Profile: "salvor"}}}}
	var agents []plan.Agent
	for _, h := range cfg.Hosts {
		agents = append(agents, plan.Agent{Host: h, Facts: agentsetup.Facts{Files: map[string]bundle.File{}}})
	}
	return newSetup(cfg, filepath.Join(t.TempDir(), "salvor.yaml"), agents)
}

// writeProfiles writes the operator's default AWS profile, and one for the agents that ends with extra.
func writeProfiles(t *testing.T, extra string) {
	path := filepath.Join(t.TempDir(), "credentials")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", path)
	must(t, os.WriteFile(path, []byte("[default]\naws_access_key_id=admin\naws_secret_access_key=personal\n[salvor]\naws_access_key_id=id\naws_secret_access_key=s3cret\n"+extra), 0o600))
}

// apply completes and saves a setup, and gives the agents their files. It returns the names of cp-1's new files.
func apply(t *testing.T, s *Setup, r Request) (changed []string) {
	t.Helper()
	must(t, s.complete(r))
	must(t, s.Save(i18n.English))
	for i, a := range s.agents {
		s.agents[i].Install = nil
		for _, f := range s.uploads[a.Host.Name] {
			a.Files[f.Path] = f
		}
	}
	for _, f := range s.uploads["cp-1"] {
		changed = append(changed, filepath.Base(f.Path))
	}
	return changed
}

// again returns the setup of the next run on the same machine.
func again(t *testing.T, s *Setup) *Setup {
	cfg, err := config.Load(s.Path)
	must(t, err)
	return newSetup(cfg, s.Path, s.agents)
}

const hook = "https://hooks.slack.com/services/T0KEN"

func TestSecretsStayWhereTheyBelong(t *testing.T) {
	s := fresh(t)
	apply(t, s, Request{Webhook: hook})
	key, err := backup.ReadSecret(s.Config.Vault.Identity)
	must(t, err)
	for path, f := range s.agents[0].Files {
		if bytes.Equal(f.Data, key) || bytes.Contains(f.Data, []byte("/keys/operator")) || bytes.Contains(f.Data, []byte("personal")) {
			t.Errorf("%s has one of the operator's keys", path)
		}
	}
	recipient, err := backup.Recipient(key)
	must(t, err)
	if got := again(t, s).installed; !slices.Contains(got.Vault.Recipients, recipient) || got.Backup.WebhookFormat != cluster.Slack {
		t.Errorf("the agents have %+v and %+v, want recipient %s and Slack's format", got.Vault, got.Backup, recipient)
	}
	for _, path := range []string{s.Path, s.SheetPath()} {
		text, err := os.ReadFile(path)
		must(t, err)
		for _, secret := range []string{"s3cret", "T0KEN", "AGE-SECRET"} {
			if bytes.Contains(text, []byte(secret)) {
				t.Errorf("%s contains %s", path, secret)
			}
		}
	}
}

func TestNextRunChangesOnlyWhatDiffers(t *testing.T) {
	elsewhere := func(t *testing.T) string { return filepath.Join(t.TempDir(), "salvor.yaml") }
	for name, c := range map[string]struct {
		next    func(*testing.T, *Setup) *Setup
		request Request
		want    []string
	}{
		"same command": {again, Request{Webhook: hook}, nil},
		"new schedule": {again, Request{Schedule: "*/5 * * * *"}, []string{"salvor.yaml"}},
		"new webhook":  {again, Request{Webhook: hook + "2"}, []string{"webhook"}},
		"keys moved to a safe": {next: func(t *testing.T, s *Setup) *Setup {
			must(t, os.RemoveAll(s.besideConfig("-keys")))
			return again(t, s)
		}},
		"another machine": {next: func(t *testing.T, s *Setup) *Setup { return newSetup(discovered(), elsewhere(t), s.agents) }},
		"on a node":       {next: func(t *testing.T, s *Setup) *Setup { return newSetup(again(t, s).installed, elsewhere(t), s.agents) }},
		"no test restores": {want: []string{"agent.key", "salvor.yaml"}, next: func(t *testing.T, s *Setup) *Setup {
			s = again(t, s)
			s.Config.Backup.Unproven = true
			return s
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := fresh(t)
			apply(t, s, Request{Webhook: hook})
			next := c.next(t, s)
			if diff := cmp.Diff(c.want, apply(t, next, c.request)); diff != "" || next.HasNewRecoveryKey() {
				t.Errorf("new recovery key: %t; changed files (-want +got):\n%s", next.HasNewRecoveryKey(), diff)
			}
			if got := apply(t, again(t, next), Request{}); got != nil {
				t.Errorf("a third run changed %v, want nothing", got)
			}
		})
	}
}

func TestReinstalledHostsKeepOldBackupsReadable(t *testing.T) {
	s := fresh(t)
	apply(t, s, Request{})
	for _, a := range s.agents {
		clear(a.Files)
	}
	next := again(t, s)
	apply(t, next, Request{})
	old, got := s.Config.Vault, again(t, next).installed.Vault
	if !slices.Equal(got.Trusted, old.Trusted) || got.Recipients[0] != old.Recipients[0] || slices.Contains(got.Recipients, old.Recipients[1]) {
		t.Errorf("got %+v, want the signing key and recovery key, but not the agent key, of %+v", got, old)
	}
}

func TestFilesFollowARollback(t *testing.T) {
	s := fresh(t)
	apply(t, s, Request{Webhook: hook})
	undone := again(t, s)
	undone.Config.Vault.Targets[0].S3.Bucket = "other"
	must(t, undone.complete(Request{Webhook: hook + "2"}))
	must(t, undone.Save(i18n.English))
	must(t, again(t, s).FollowAgents(i18n.English))
	if got := apply(t, again(t, s), Request{}); got != nil {
		t.Errorf("the next run changes %v, want nothing", got)
	}
}

func TestRollbackKeepsANewSigningKey(t *testing.T) {
	s := fresh(t)
	apply(t, s, Request{})
	key, err := backup.GenerateSigningKey()
	must(t, err)
	must(t, os.WriteFile(s.Config.Vault.SigningKey, key, 0o600))
	undone := again(t, s)
	must(t, undone.complete(Request{KeyPlace: "safe"}))
	must(t, undone.Save(i18n.English))
	must(t, again(t, s).FollowAgents(i18n.English))
	kept, _ := filepath.Glob(s.Config.Vault.SigningKey + ".old-*")
	if got := again(t, s).Config; len(kept) != 1 || len(got.Vault.Trusted) != 2 || got.Runbook.KeyPlace != "safe" {
		t.Errorf("kept %v, trusted %v, runbook %+v; want both keys and the other settings", kept, got.Vault.Trusted, got.Runbook)
	}
}

// rollBack saves a request on this machine only, and returns the setup with which its rollback ends.
func rollBack(t *testing.T, s *Setup, r Request) *Setup {
	t.Helper()
	undone := again(t, s)
	must(t, undone.complete(r))
	must(t, undone.Save(i18n.English))
	return again(t, s)
}

func TestRollbackWithdrawsTrust(t *testing.T) {
	s := fresh(t)
	apply(t, s, Request{})
	wrong, _, err := backup.SigningKey(filepath.Join(t.TempDir(), "wrong.key"))
	must(t, err)
	must(t, rollBack(t, s, Request{Trusted: []string{wrong}}).FollowAgents(i18n.English))
	if got, want := again(t, s).Config.Vault.Trusted, s.Config.Vault.Trusted; !slices.Equal(got, want) {
		t.Errorf("trusted %v, want %v", got, want)
	}
}

func TestRollbackRestoresTheRecoveryKeyPath(t *testing.T) {
	for _, inSafe := range [][]string{nil, {"old"}, {"new"}, {"old", "new"}} {
		s, dir := fresh(t), t.TempDir()
		want := filepath.Join(dir, "old")
		apply(t, s, Request{Identity: filepath.Join(dir, "oldest")})
		apply(t, again(t, s), Request{Identity: want})
		next := rollBack(t, s, Request{Identity: filepath.Join(dir, "new")})
		for _, name := range inSafe {
			must(t, os.Remove(filepath.Join(dir, name)))
		}
		must(t, next.FollowAgents(i18n.English))
		if got := again(t, s).Config.Vault.Identity; got != want {
			t.Errorf("with %v in a safe: identity %q, want %q", inSafe, got, want)
		}
	}
}

func TestReplacedKeyIsCopiedNotLinked(t *testing.T) {
	s := fresh(t)
	apply(t, s, Request{Webhook: hook})
	path := s.Config.Backup.WebhookFile
	original, err := os.Stat(path)
	must(t, err)
	apply(t, again(t, s), Request{Webhook: hook + "2"})
	kept, _ := filepath.Glob(path + ".old-*")
	if len(kept) != 1 {
		t.Fatalf("kept %v, want one file", kept)
	}
	info, err := os.Stat(kept[0])
	must(t, err)
	data, err := backup.ReadSecret(kept[0])
	must(t, err)
	if linked := os.SameFile(original, info); linked || string(data) != hook+"\n" {
		t.Errorf("kept %q, as a hard link: %t; want a copy of %q", data, linked, hook)
	}
}

func TestUnsafeCredentialsAreRefused(t *testing.T) {
	for want, change := range map[string]func(*Setup){
		"another setup":        func(s *Setup) { s.foundSigners = []string{"salvor-verify-1:other"} },
		"temporary":            func(*Setup) { writeProfiles(t, "aws_session_token=expires\n") },
		"named for the agents": func(s *Setup) { s.Config.Vault.Targets[0].S3.Profile = "" },
		"only for this target": func(s *Setup) {
			s.Config.Vault.Targets[0] = cluster.VaultTarget{Name: "nas", SFTP: &cluster.VaultSFTP{Address: "nas", Path: "/b", Identity: "/keys/operator", KnownHosts: "/k"}}
		},
	} {
		s := fresh(t)
		change(s)
		if err := s.complete(Request{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestDirectoryTargets(t *testing.T) {
	nfs := agentsetup.Storage{Share: "nas:/export"}
	for want, storage := range map[string][]agentsetup.Storage{
		"cp-1:/b cp-2:/b cp-3:/b": {{}, {}, {}},
		"/b":                      {nfs, nfs, nfs},
		"/b cp-2:/b":              {nfs, {}, nfs},
		"/b/salvor":               {nfs, nfs, {Share: nfs.Share, OtherFiles: true}},
	} {
		var got []string
		for _, target := range fresh(t).directoryTargets(cluster.VaultTarget{Dir: "/b"}, storage, nil) {
			got = append(got, Location(target))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%+v: got %v, want %s", storage, got, want)
		}
	}
}

func TestInvalidTargets(t *testing.T) {
	for _, text := range []string{"", "backup", "s3:/bucket", "nas:/export", "/tmp/backup", "disk=/mnt/../etc", "/mnt/a\nExecStart=x"} {
		if got, err := ParseTarget(text); err == nil {
			t.Errorf("%q: got %+v, want an error", text, got)
		}
	}
}

func TestAgentsGetTheKeyFromThePrompt(t *testing.T) {
	s := fresh(t)
	s.Config.Vault.Targets[0].S3.Profile = ""
	apply(t, s, Request{AccessKey: s3.Key{ID: "typed", Secret: "t0o"}})
	if got := s.agents[0].Files[onHosts("s3.credentials")].Data; !bytes.Contains(got, []byte("t0o")) {
		t.Errorf("the agents have %q, want the key from the prompt", got)
	}
	if changed := apply(t, again(t, s), Request{}); changed != nil {
		t.Errorf("the next run changed %v, want nothing", changed)
	}
}

func TestTargetsAreAddedAndRemovedSeparately(t *testing.T) {
	const role = "?endpoint=http://127.0.0.1:1&instanceRole=true" // such a bucket is not contacted
	s := fresh(t)
	apply(t, s, Request{})
	for _, c := range []struct {
		Request
		want string
	}{
		{Request{Targets: []string{"s3://second" + role}}, "s3://bucket s3://second"},
		{Request{Targets: []string{"s3://bucket?endpoint=http://127.0.0.1:1"}}, "s3://bucket s3://second"},
		{Request{Targets: []string{"s3://bucket"}}, "s3://bucket s3://second"},
		{Request{Targets: []string{"s3://third?endpoint=http://127.0.0.1:1"}}, "named for the agents"},
		{Request{RemoveTargets: []string{"s3://third"}}, "there is no target s3://third"},
		{Request{RemoveTargets: []string{"s3", "s3://second"}}, "no place for the backups"},
		{Request{RemoveTargets: []string{"s3://bucket/"}}, "s3://second"},
	} {
		s = again(t, s)
		if err := s.setTargets(t.Context(), c.Request); err != nil {
			if !strings.Contains(err.Error(), c.want) || strings.HasPrefix(c.want, "s3:") {
				t.Errorf("%+v: got %v, want %s", c.Request, err, c.want)
			}
			continue
		}
		apply(t, s, c.Request)
		var got []string
		for _, target := range again(t, s).installed.Vault.Targets {
			got = append(got, strings.TrimSuffix(Location(target), "/"))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v: the agents have %v, want %s", c.Request, got, c.want)
		}
	}
}

func TestRemovalDeletesNoIrreplaceableKey(t *testing.T) {
	s := fresh(t)
	apply(t, s, Request{})
	a := s.agents[0]
	a.Removable = slices.Sorted(maps.Keys(a.Files))
	want := []string{onHosts(agentKey), onHosts(peerKey), onHosts("s3.credentials"), onHosts(signingKey)}
	if got := again(t, s).disposableKeys(a); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := newSetup(discovered(), s.Path, s.agents).disposableKeys(a); !slices.Equal(got, want[:3]) {
		t.Errorf("on a machine without the keys: got %v, want %v", got, want[:3])
	}
}

func TestRemovalKeepsTheKeyIfNoOtherIsKnownToWork(t *testing.T) {
	s := fresh(t)
	apply(t, s, Request{})
	s = again(t, s)
	s.Config.Vault = nil // so nothing can be tested
	s.agents[0].Erase = []string{onHosts(agentKey), onHosts(peerKey)}
	if !s.keepLastKey(t.Context()) || !slices.Equal(s.agents[0].Erase, []string{onHosts(peerKey)}) {
		t.Errorf("the plan erases %v, want only the peer key", s.agents[0].Erase)
	}
}

func TestTheConfigurationThatARecoverySavesIsCompleted(t *testing.T) {
	s := fresh(t)
	apply(t, s, Request{Webhook: hook})
	saved := discovered()
	saved.Vault = &cluster.Vault{Identity: s.Config.Vault.Identity,
		Targets: []cluster.VaultTarget{{Name: "target-1", S3: &cluster.VaultS3{Endpoint: "http://127.0.0.1:1", Bucket: "bucket"}}}}
	s.Path = filepath.Join(t.TempDir(), "salvor.yaml")
	must(t, config.Update(s.Path, saved))
	next := again(t, s)
	if changed := apply(t, next, Request{}); len(changed) > 0 {
		t.Errorf("the agents get %q, want no change", changed)
	}
	if v := next.Config.Vault; v.Identity != saved.Vault.Identity || v.SigningKey == "" || len(v.Targets) != 1 {
		t.Errorf("got %+v, want the recovery key, a signing key and one target", v)
	}
}
