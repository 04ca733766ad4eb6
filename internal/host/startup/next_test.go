package startup

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
)

// TestCommandsThatDeleteData checks that a command that removes the data at every start is reported
// wherever it is defined, and that other commands are not.
func TestCommandsThatDeleteData(t *testing.T) {
	const exec = "ExecStart=/usr/bin/etcd --data-dir /srv/etcd\n"
	for text, want := range map[string]string{
		"ExecStartPre=-/bin/rm -rf /srv/etcd/member\n" + exec:                                              "/bin/rm -rf /srv/etcd/member",
		"ExecStopPost=/bin/sh -c \"mv /srv/etcd/* /old\"\n" + exec:                                         "mv /srv/etcd/* /old",
		"Environment=D=/srv\nExecStart=/bin/sh -c 'rm -rf $D/etcd; exec etcd --data-dir /srv/etcd'\n":      "rm -rf /srv/etcd",
		"ExecStartPre=/bin/rm -rf /srv/etcd\nExecStartPre=\n" + exec:                                       "",
		"ExecStartPre=/bin/rm -f /srv/etcd/lock /srv/etcd2\nExecStartPre=/bin/mkdir -p /srv/etcd\n" + exec: "",
		"ExecStartPre=/usr/bin/docker rm -f /srv/etcd\n" + exec:                                            "",
		"ExecStartPre=/bin/sh -c '[ -e /restore ] && rm -rf /srv/etcd'\n" + exec:                           "",
	} {
		u := node.Unit{Name: "etcd.service", File: nodetest.Write(t, filepath.Join(t.TempDir(), "etcd.service"), "[Service]\n"+text)}
		g, err := OfUnit(u)
		if err != nil {
			t.Fatal(err)
		}
		s, err := g.Next(cluster.Member{Name: "a", DataDir: "/srv/etcd"})
		if err != nil || strings.Join(s.Deletes, "|") != want {
			t.Errorf("%q: %q, %v; want %q", text, s.Deletes, err, want)
		}
	}
	before := "  initContainers:\n  - name: restore\n    command: [sh, -c, 'rm -rf /data/member && etcdutl snapshot restore /b.db --data-dir /data']\n    volumeMounts:\n    - {mountPath: /data, name: d}\n" +
		"  volumes:\n  - {name: d, hostPath: {path: /var/lib/etcd}}\n"
	dir := nodetest.Manifests(t, map[string]string{"etcd.yaml": nodetest.Etcd + before})
	s, err := Next(t.Context(), cluster.Member{Name: "cp-1", DataDir: "/var/lib/etcd", Run: cluster.Supervisor{StaticPod: filepath.Join(dir, "etcd.yaml")}})
	if err != nil || strings.Join(s.Deletes, "|") != "rm -rf /data/member" {
		t.Errorf("an init container: %q, %v", s.Deletes, err)
	}
}

// TestMissingManifestOrResetHost distinguishes a host that was reset from one that only lacks a manifest.
func TestMissingManifestOrResetHost(t *testing.T) {
	dir := nodetest.Manifests(t, nil)
	ca := nodetest.Write(t, filepath.Join(t.TempDir(), "ca.crt"), "")
	m := cluster.Member{Name: "cp-1", DataDir: "/var/lib/etcd", Run: cluster.Supervisor{StaticPod: filepath.Join(dir, "etcd.yaml")},
		Certificates: cluster.MemberCertificates{Server: "/not/there/server.crt", Peer: "/not/there/peer.crt", CA: ca, PeerCA: ca}}
	s, err := Next(t.Context(), m)
	if diff := cmp.Diff(cluster.NextStart{MissingFiles: []string{m.Run.StaticPod, "/not/there/server.crt", "/not/there/peer.crt"}}, s); diff != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
	if err := os.Remove(ca); err != nil {
		t.Fatal(err)
	}
	if s, err = Next(t.Context(), m); err != nil || !s.Reset || len(s.MissingFiles) != 4 {
		t.Errorf("%+v, %v", s, err)
	}
}

// TestUnitLeftAfterReset checks that a unit without settings, certificates or data counts as a reset host.
func TestUnitLeftAfterReset(t *testing.T) {
	for left, reset := range map[string]bool{"other": true, "etcd.env": false, "server.crt": false, "data/member/x": false} {
		dir := t.TempDir()
		nodetest.Write(t, filepath.Join(dir, left), "ETCD_DATA_DIR="+dir+"/data\n")
		g, err := OfUnit(node.Unit{Name: "etcd.service", File: nodetest.Write(t, dir+"/etcd.service", "[Service]\nEnvironmentFile=-"+dir+"/etcd.env\nExecStart=/usr/bin/etcd\n")})
		if err != nil {
			t.Fatal(err)
		}
		m := cluster.Member{Name: "a", DataDir: dir + "/data"}
		m.Run.Systemd, m.Certificates.Server = "etcd", dir+"/server.crt"
		if s, err := g.Next(m); err != nil || s.Reset != reset {
			t.Errorf("with %q left: %+v, %v", left, s, err)
		}
	}
}

// TestNextStartUsesOtherDirs checks that a dropped or changed WAL dir or data dir setting is detected.
func TestNextStartUsesOtherDirs(t *testing.T) {
	for text, want := range map[string]string{
		"ExecStart=/usr/bin/etcd --data-dir /d --wal-dir /w":                "",
		"ExecStart=/usr/bin/etcd --data-dir /d":                             "/d/member/wal",
		"ExecStart=/usr/bin/etcd --data-dir /d --wal-dir /v":                "/v",
		"WorkingDirectory=/srv\nExecStart=/usr/bin/etcd --name a":           "/srv/a.etcd",
		"ExecStart=/bin/sh -c '. /etc/etcd.env; exec /usr/bin/etcd $FLAGS'": "",
	} {
		u := node.Unit{Name: "etcd.service", File: nodetest.Write(t, filepath.Join(t.TempDir(), "etcd.service"), "[Service]\n"+text+"\n")}
		g, err := OfUnit(u)
		if err != nil {
			t.Fatal(err)
		}
		if s, err := g.Next(cluster.Member{Name: "a", DataDir: "/d", WALDir: "/w"}); err != nil || s.UnexpectedDir != want {
			t.Errorf("%q: %+v, %v; want %q", text, s, err, want)
		}
	}
}

// TestIneffectiveForceIsIgnored covers a false value, a comment, a flag with a similar name, and a
// command that was replaced.
func TestIneffectiveForceIsIgnored(t *testing.T) {
	for _, text := range []string{
		"ExecStart=/usr/bin/etcd --force-new-cluster=false\n",
		"# --force-new-cluster\nExecStart=/usr/bin/etcd\n",
		"ExecStart=/usr/bin/etcd --force-new-cluster-bump-amount=5\n",
		"ExecStart=/usr/bin/etcd --force-new-cluster\nExecStart=\nExecStart=/usr/bin/etcd --name a\n",
		"Environment=ETCD_FORCE_NEW_CLUSTER=false\nExecStart=/usr/bin/etcd\n",
	} {
		u := node.Unit{Name: "etcd.service", File: nodetest.Write(t, filepath.Join(t.TempDir(), "etcd.service"), "[Service]\n"+text)}
		g, err := OfUnit(u)
		if err != nil {
			t.Fatal(err)
		}
		if s, err := g.Next(cluster.Member{Name: "a", DataDir: "/d"}); err != nil || len(s.Forced) > 0 {
			t.Errorf("%q: %+v, %v", text, s, err)
		}
	}
	const bump = "ETCD_OPTS=\"--force-new-cluster-bump-amount=5 --force-new-cluster\"\n"
	if got := WithoutForce(bump); got != "ETCD_OPTS=\"--force-new-cluster-bump-amount=5\"\n" {
		t.Errorf("%q", got)
	}
}

// TestNextStartOfManifest covers a manifest whose mounts and flags do not match, and directories that
// differ from those in salvor.yaml.
func TestNextStartOfManifest(t *testing.T) {
	mounts := "    volumeMounts:\n    - {mountPath: /var/lib/etcd, name: data}\n  volumes:\n  - {name: data, hostPath: {path: /srv/etcd}}\n"
	for _, c := range []struct {
		flag, dataDir string
		want          cluster.NextStart
	}{
		{"/var/lib/etcd", "/srv/etcd", cluster.NextStart{DataDir: "/srv/etcd"}},
		{"/var/lib/etcd\n    - --wal-dir=/wal", "/srv/etcd", cluster.NextStart{DataDir: "/srv/etcd", WALUnmounted: "/wal"}},
		{"/var/lib/etcd\n    - --key-file=/var/lib/etcd/tls.key", "/srv/etcd", cluster.NextStart{DataDir: "/srv/etcd", Uses: []string{"/srv/etcd/tls.key"}}},
		{"/var/lib/etcd/sub", "/srv/etcd/sub", cluster.NextStart{DataDir: "/srv/etcd/sub"}},
		{"/var/lib/etcd", "/var/lib/etcd", cluster.NextStart{DataDir: "/srv/etcd", UnexpectedDir: "/srv/etcd"}},
		{"/var/lib/etcd-restored", "/var/lib/etcd-restored", cluster.NextStart{DataDir: "/var/lib/etcd-restored", Unmounted: true}},
	} {
		text := strings.Replace(nodetest.Etcd, "--data-dir=/var/lib/etcd", "--data-dir="+c.flag, 1) + mounts
		dir := nodetest.Manifests(t, map[string]string{"etcd.yaml": text})
		m := cluster.Member{Name: "cp-1", DataDir: c.dataDir, Run: cluster.Supervisor{StaticPod: filepath.Join(dir, "etcd.yaml")}}
		got, err := Next(t.Context(), m)
		if err != nil {
			t.Fatal(err)
		}
		got.Changed = c.want.Changed
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("--data-dir=%s (-want +got):\n%s", c.flag, diff)
		}
	}
}

// TestForceByVariableInCommand checks that the source is the unit's file, or salvor.yaml for a process.
func TestForceByVariableInCommand(t *testing.T) {
	for _, command := range []string{
		"/usr/bin/env ETCD_FORCE_NEW_CLUSTER=true /usr/bin/etcd",
		"/usr/bin/sudo -u etcd ETCD_FORCE_NEW_CLUSTER=1 /usr/bin/etcd",
		"/bin/sh -c 'export ETCD_FORCE_NEW_CLUSTER=true; exec etcd'",
		"/bin/sh -c 'exec etcd --force-new-cluster'",
		"/usr/bin/env ETCD_FORCE_NEW_CLUSTER=true bash -c 'exec etcd'",
		"/bin/su -s /bin/sh etcd -c 'etcd --force-new-cluster'",
	} {
		file := nodetest.Write(t, filepath.Join(t.TempDir(), "etcd.service"), "[Service]\nExecStart="+command+"\n")
		unit, err := OfUnit(node.Unit{Name: "etcd.service", File: file})
		if err != nil {
			t.Fatal(err)
		}
		for want, s := range map[string]Start{file: unit, cluster.OwnCommand: OfProcess(cluster.Process{Command: unit.argv})} {
			if next, err := s.Next(cluster.Member{Name: "a", DataDir: "/d"}); err != nil || strings.Join(next.Forced, " ") != want {
				t.Errorf("%s: %q, %v; want %s", command, next.Forced, err, want)
			}
		}
	}
}

// TestStartUsesFilesInDataDir finds the files that prevent renaming the data dir as a whole.
func TestStartUsesFilesInDataDir(t *testing.T) {
	dir := t.TempDir()
	nodetest.Write(t, dir+"/etcd.yaml", "data-dir: "+dir+"\npeer-transport-security: {key-file: '"+dir+"/peer.key'}\n")
	for text, want := range map[string]string{
		"ExecStart=/usr/bin/etcd --data-dir D/ --wal-dir D/wal --key-file D.key --cert-file D2/crt": "",
		"WorkingDirectory=D/\nExecStart=/usr/bin/etcd --data-dir D":                                 "",
		"WorkingDirectory=D/work\nExecStart=/usr/bin/etcd --data-dir D":                             "D/work",
		"ExecStart=/usr/bin/etcd --data-dir D --auth-token jwt,priv-key=D/pki/k,ttl=5m":             "D/pki/k",
		"Environment=ETCD_LOG_OUTPUTS=D/etcd.log\nExecStart=/usr/bin/etcd --data-dir D":             "D/etcd.log",
		"ExecStart=/usr/bin/etcd --config-file D/etcd.yaml":                                         "D/etcd.yaml D/peer.key",
	} {
		here := regexp.MustCompile(`\bD(2?)\b`).ReplaceAllString
		g, err := OfUnit(node.Unit{Name: "etcd.service", File: nodetest.Write(t, filepath.Join(t.TempDir(), "etcd.service"), "[Service]\n"+here(text, dir+"${1}")+"\n")})
		if err != nil {
			t.Fatal(err)
		}
		if s, err := g.Next(cluster.Member{Name: "a", DataDir: dir, WALDir: dir + "/wal"}); err != nil || strings.Join(s.Uses, " ") != here(want, dir) {
			t.Errorf("%q: %q, %v", text, s.Uses, err)
		}
	}
}
