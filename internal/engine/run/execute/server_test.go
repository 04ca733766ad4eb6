package execute

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/k3s"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
	"github.com/salvor-project/salvor/internal/kube/bootstrap/bootstraptest"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/test/systemd"
)

// serverHost has the unit and the files of a k3s server. A plain etcd runs on its data dir.
type serverHost struct {
	testHost
	paths  k3s.Paths
	config string
	token  action.TokenRef
	image  string
	stop   func()
}

const serverPassword = "swordfish"

func newServerHost(t *testing.T) serverHost {
	dir, e := t.TempDir(), oneEtcd(t)
	s := serverHost{paths: k3s.PathsIn(dir), config: dir + "/etc/config.yaml", token: action.TokenRef{ID: bootstrap.TokenID(serverPassword)}, image: filepath.Join(t.TempDir(), "image.db")}
	cmd := exec.CommandContext(t.Context(), e.Run.Process.Command[0], append(e.Run.Process.Command[1:], "--data-dir="+s.paths.Etcd, "--backend-batch-limit=1")...)
	e.DataDir, e.Run = s.paths.Etcd, cluster.Supervisor{Systemd: "k3s", Distribution: cluster.K3s}
	s.testHost = newTestHost(t, cluster.Node{Name: "n1"}, e)
	s.flags("")
	s.must(cmd.Start())
	s.stop = func() { _, _ = cmd.Process.Signal(os.Interrupt), cmd.Wait() }
	s.do(action.AwaitQuorum{Member: "m1", Voters: 1})
	c, err := s.env.dial(t.Context(), "m1")
	s.must(err)
	defer c.Close()
	key, value := bootstraptest.Entry(serverPassword, time.Unix(1e9, 0), map[string]string{"ServerCA": "ca", "ServiceKey": "key"})
	for k, v := range map[string]string{key: string(value), "k3s/apiaddresses": "[]",
		"/registry/secrets/kube-system/n1.node-password.k3s": "hash", "/registry/secrets/kube-system/n2.node-password.k3s": "hash",
		"/registry/minions/n1": `{"apiVersion":"v1","kind":"Node","metadata":{"name":"n1","annotations":{"kept":"x","etcd.k3s.cattle.io/remove":"true"}}}`} {
		s.must(c.Put(t.Context(), k, v))
	}
	s.do(action.SaveSnapshot{Member: "m1", Out: s.image})
	s.write(s.paths.Token, "K10abc::server:"+serverPassword+"\n")
	return s
}

func (s serverHost) flags(more string) {
	systemd.Service(s.T, "k3s", "ExecStart=/absent/k3s server --data-dir "+s.paths.Data+" --config "+s.config+" "+more)
}

func (s serverHost) write(path, content string) {
	s.must(os.MkdirAll(filepath.Dir(path), 0o700))
	s.must(os.WriteFile(path, []byte(content), 0o640))
}

func (s serverHost) files() string {
	return s.shell("find " + s.paths.Data + " /etc/systemd/system -name member -prune -o -type f -printf '%p %m %T@\n' -exec cksum {} + | sort")
}

// prepare runs a in a case of its own, calls check, and undoes it.
func (s serverHost) prepare(a action.PrepareServer, check func(changed []string, now k3s.Settings)) {
	s.Helper()
	s.env.CaseDir, a.Member, a.Token, a.Aside = s.TempDir(), "m1", s.token, filepath.Join(s.TempDir(), "aside")
	before := s.files()
	changed := s.once(a).(ServerPrepared).Files
	s.must(os.Remove(s.env.doneMarker(a))) // as after an interruption
	s.once(a)
	now, err := k3s.Load("", "k3s")
	s.must(err)
	check(changed, now)
	s.once(action.Undo(a)[0])
	s.do(a) // it is done, and so changes nothing
	s.same("files after the undo", s.files(), before)
}

func TestIntegrationServerTokenAndData(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	s := newServerHost(t)
	check := action.CheckToken{Token: s.token, Member: "m1"}
	s.is(check, action.No)
	s.same("a running member", s.do(check), note{"decrypted 2 files"})
	s.env.Config.Members[0].ClientURLs = []string{"http://" + s.closedPort()}
	s.same("a member that does not answer", s.do(check), note{"decrypted 2 files"})
	s.refuses(action.PrepareServer{Member: "m1", Token: s.token}, "still running")
	s.stop()
	s.do(check)

	export := action.ExportToken{ID: s.token.ID, Out: filepath.Join(s.env.CaseDir, "new", "token")}
	s.once(export)
	s.same("mode", s.shell("stat -c %a "+export.Out), "600")
	s.write(s.paths.Token, "another")
	s.do(action.CheckToken{Token: action.TokenRef{ID: export.ID, File: export.Out}, DB: s.image})
	s.refuses(check, "does not contain the server token")
	s.refuses(export, "does not contain the server token")
	s.refuses(action.CheckToken{Token: action.TokenRef{ID: export.ID, File: s.paths.Token}}, "does not contain the server token")
	s.token.ID = bootstrap.TokenID("another")
	s.refuses(action.CheckToken{Token: s.token, DB: s.image}, "different token ("+export.ID)
	s.refuses(action.CheckToken{Token: s.token, DB: s.image + ".absent"}, "no such file")
	s.refuses(action.PrepareServer{Member: "m1", Token: s.token, Image: s.image}, "different token")
	s.prepare(action.PrepareServer{}, func(changed []string, _ k3s.Settings) { s.same("after a missed rotation", changed, []string{}) })

	build := action.BuildMember{Member: "m1", Image: s.image, Dir: s.image + ".dir", Name: "m1", PeerURLs: []string{"http://127.0.0.1:1"},
		InitialCluster: "m1=http://127.0.0.1:1", Token: "t", Bump: 100, Reregister: []string{"n1"}}
	s.same("the revision before the edits", s.do(build), s.is(build, action.Yes))
	var data string
	s.must(datadir.EachLive(t.Context(), cluster.Member{DataDir: build.Dir}.DB(), func(k, v []byte) error {
		data += string(k) + string(v)
		return nil
	}))
	for part, want := range map[string]bool{"apiaddresses": false, "n1.node-password": false, "io/remove": false, "n2.node-password": true, `"kept"`: true} {
		s.same("the rebuilt data has "+part, strings.Contains(data, part), want)
	}
}

func TestIntegrationServerFilesArePreparedAndRestored(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	s := newServerHost(t)
	s.stop()
	p := s.paths
	ca, key := p.TLS+"/server-ca.crt", p.TLS+"/service.key"
	for path, content := range map[string]string{ca: "ca", key: "key", p.DynamicCert: "{}", p.ResetFlag: "", p.AddressCaches[0]: "{}"} {
		s.write(path, content)
	}
	s.prepare(action.PrepareServer{Obstacles: []string{ca, p.ResetFlag}}, func(changed []string, _ k3s.Settings) { s.same("restart", changed, []string{p.ResetFlag}) })

	const other = "https://127.0.0.2:6443"
	s.refuses(action.PrepareServer{Member: "m1", Token: s.token, Joins: true}, "would create an empty cluster")
	for _, flags := range []string{"--cluster-init", "--server https://127.0.0.3:6443 --token wrong", "--token-file " + p.Data + "/absent"} {
		s.flags(flags)
		s.prepare(action.PrepareServer{Joins: true, JoinURL: other}, func(changed []string, now k3s.Settings) {
			token := now.Tokens()[0]
			s.same(flags, []any{now.Value("server"), token.Configured, bootstrap.Password(token.Value), slices.Contains(changed, ca)}, []any{other, true, serverPassword, true})
			s.same("the token's mode", s.shell("stat -c %a "+token.Path), "600")
		})
	}

	s.flags("")
	s.token.File = filepath.Join(t.TempDir(), "token")
	s.do(action.ExportToken{ID: s.token.ID, Out: s.token.File})
	s.write(p.Token, "generated")
	s.write(ca, "generated")
	s.must(os.Remove(key))
	s.prepare(action.PrepareServer{Image: s.image}, func(changed []string, now k3s.Settings) {
		s.same("rebuild", changed, []string{p.Token, distro.FirstStartFile(s.env.Config.Members[0]), s.config, p.DynamicCert, p.AddressCaches[0], p.ResetFlag, ca, key})
		s.same("token", bootstrap.Password(now.Tokens()[0].Value), serverPassword)
		s.same("files", s.shell("cat "+ca+" "+key+"; stat -c ' %Y %a' "+ca), "cakey 1000000000 640")
		s.same("the modes of the settings", s.shell("echo $(stat -c %a "+now.DropInDir()+" "+changed[1]+" "+s.config+")"), "755 644 600")
		s.same("the corruption check", now.Args("etcd-arg")["experimental-initial-corrupt-check"], "false")
		s.refuses(action.StartMember{Member: "m1"}, "is failed")
		s.same("the settings of the first start", distro.FirstStartFile(s.env.Config.Members[0]), "")
	})

	s.flags("--cluster-reset-restore-path /snapshot")
	s.write(s.config, "cluster-reset: true\n")
	s.once(action.CorrectStartup{Member: "m1", Reset: true})
	wantContent(t, s.config+".salvor-case", "cluster-reset: true\n")
}

func TestIntegrationServerUnitKeepsItsChildrenAndMayRestart(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	e, dir := oneEtcd(t), t.TempDir()
	e.Run = cluster.Supervisor{Systemd: "k3s", Distribution: cluster.K3s}
	m := newTestHost(t, cluster.Node{}, e)
	script := nodetest.Write(t, dir+"/server", "trap '' TERM; sleep 300 & echo $! >"+dir+"/child; wait")
	systemd.Service(t, "k3s", "KillMode=process", "ExecStart=/bin/sh "+script)
	m.shell("systemctl start k3s; until [ -s " + dir + "/child ]; do sleep 0.05; done")
	m.once(action.StopMember{Member: "m1"})
	m.shell("grep -q sleeping /proc/$(cat " + dir + "/child)/status")

	nodetest.Write(t, script, "echo >>"+dir+"/starts; sleep 0.4; exit 1")
	systemd.Service(t, "k3s", "KillMode=process", "Restart=always", "RestartSec=0.5", "StartLimitInterval=0", "ExecStart=/bin/sh "+script)
	m.refuses(action.StartMember{Member: "m1"}, "auto-restart")
	m.shell("[ $(wc -l <" + dir + "/starts) -ge 3 ]")
}

func TestPeersCheckOnlyAHostsOwnToken(t *testing.T) {
	for a, want := range map[action.Action]bool{action.CheckToken{Member: "m1"}: true, action.ResetRegistration{}: true, action.CheckToken{DB: "/db"}: false, action.CheckToken{Token: action.TokenRef{File: "/f"}}: false, action.ExportToken{}: false} {
		got := []bool{action.AllowedForPeers(a, []cluster.Repair{cluster.ReplaceMember}), action.AllowedForPeers(a, []cluster.Repair{cluster.ClearSpace})}
		testHost{T: t}.same(fmt.Sprintf("%#v", a), got, []bool{want, false})
	}
}

func (r realAPI) testResetRegistration() {
	a, secret := action.ResetRegistration{Node: r.name}, edit.Ref{Resource: "secrets", Namespace: "kube-system", Name: r.name + ".node-password.k3s"}
	r.refuses(a, "no embedded member")
	r.env.Config.Members = []cluster.Member{{Run: cluster.Supervisor{Distribution: cluster.K3s}}}
	r.do(a) // neither object exists
	r.send(http.MethodPost, secret.Collection(), `{"metadata":{"name":%q}}`, secret.Name)
	r.is(a, action.No)
	r.do(a)
	_, found, err := r.Object(r.Context(), secret.Path())
	r.must(err)
	r.same("the password exists", found, false)
}
