package operate

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/internal/host/startup"
)

// The flag is removed wherever it is set. The rest of the file is unchanged, and the original is kept.
func TestRemoveForceFromUnits(t *testing.T) {
	const exec = "ExecStart=/usr/bin/etcd --data-dir /d"
	for what, c := range map[string]struct{ unit, env, conf, want string }{
		"a flag of a unit": {unit: exec + " --force-new-cluster --name a\n", want: exec + " --name a\n"},
		"a line of its own": {unit: "ExecStart=/usr/bin/etcd \\\n  --data-dir /d \\\n  --force-new-cluster=true \\\n  --name a\n",
			want: "ExecStart=/usr/bin/etcd \\\n  --data-dir /d \\\n \\\n  --name a\n"},
		"a shell":            {unit: "ExecStart=/bin/sh -c \"exec etcd --data-dir /d --force-new-cluster\"\n", want: "ExecStart=/bin/sh -c \"exec etcd --data-dir /d\"\n"},
		"a unit's variable":  {unit: "Environment=ETCD_FORCE_NEW_CLUSTER=true\n" + exec + "\n", want: exec + "\n"},
		"one of several":     {unit: "Environment=\"ETCD_FORCE_NEW_CLUSTER=true\" A=b\n" + exec + "\n", want: "Environment=A=b\n" + exec + "\n"},
		"an environment":     {env: "# --force-new-cluster: never\nETCD_NAME=a\nETCD_FORCE_NEW_CLUSTER=\"true\"\n", want: "# --force-new-cluster: never\nETCD_NAME=a\n"},
		"a variable of args": {env: "ETCD_OPTS=\"--force-new-cluster --name=a\"\n", want: "ETCD_OPTS=\"--name=a\"\n"},
		"etcd's own file":    {conf: "name: a\nforce-new-cluster: true\ndata-dir: /d\n", want: "name: a\ndata-dir: /d\n"},
	} {
		dir := t.TempDir()
		if c.unit == "" {
			c.unit = exec + " $ETCD_OPTS\n"
		}
		env := nodetest.Write(t, filepath.Join(dir, "etcd.env"), c.env)
		unitText := "[Service]\nEnvironmentFile=" + env + "\n"
		if c.conf != "" {
			unitText += "Environment=ETCD_CONFIG_FILE=" + nodetest.Write(t, filepath.Join(dir, "etcd.yaml"), c.conf) + "\n"
		}
		u := node.Unit{Name: "etcd.service", File: nodetest.Write(t, filepath.Join(dir, "etcd.service"), unitText+c.unit)}
		m := cluster.Member{Name: "a", DataDir: "/d", Run: cluster.Supervisor{Systemd: "etcd.service"}}
		for i := range 2 {
			g, err := startup.OfUnit(u)
			if err != nil {
				t.Fatal(what, err)
			}
			s, err := g.Next(m)
			if err != nil || (len(s.Forced) == 1) != (i == 0) || s.UnexpectedDir != "" {
				t.Fatalf("%s, pass %d: got %+v, %v", what, i, s, err)
			}
			changed, err := removeForce(forcedFiles(t, g, m), m, "/cases/case-1")
			if err != nil || len(changed) != len(s.Forced) {
				t.Fatalf("%s: changed %v, %v", what, changed, err)
			}
			if i == 1 {
				continue
			}
			now, err := os.ReadFile(changed[0])
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(c.want, strings.TrimPrefix(string(now), unitText)); diff != "" {
				t.Errorf("%s (-want +got):\n%s", what, diff)
			}
			if was, err := os.ReadFile(changed[0] + ".salvor-case-1"); err != nil || !strings.Contains(strings.ToLower(strings.ReplaceAll(string(was), "_", "-")), cmdline.ForceNewCluster) {
				t.Errorf("%s: the old file is not kept: %v", what, err)
			}
		}
	}
}

// The manifest is replaced atomically, and a rollback restores the original.
func TestRemoveForceFromManifests(t *testing.T) {
	for what, with := range map[string]string{
		"flag":  strings.Replace(nodetest.Etcd, "    - etcd\n", "    - etcd\n    - --force-new-cluster\n", 1),
		"env":   strings.Replace(nodetest.Etcd, "    image:", "    env:\n    - name: ETCD_FORCE_NEW_CLUSTER\n      value: \"true\"\n    image:", 1),
		"shell": strings.Replace(nodetest.Etcd, "    - etcd\n    - --data-dir=/var/lib/etcd\n", "    - /bin/sh\n    - -c\n    - exec etcd --data-dir=/var/lib/etcd --force-new-cluster --name=cp-1\n", 1),
	} {
		for _, disabled := range []bool{false, true} {
			dir := nodetest.Manifests(t, map[string]string{"etcd.yaml": with})
			m := cluster.Member{Name: "cp-1", DataDir: "/var/lib/etcd", Run: cluster.Supervisor{StaticPod: filepath.Join(dir, "etcd.yaml")}}
			c := node.Component{Run: cluster.Component{StaticPod: m.Run.StaticPod}, Program: "etcd"}
			s, pod, err := c.Manifest()
			if err != nil {
				t.Fatal(err)
			}
			if disabled {
				if err := moveOut(s, pod); err != nil {
					t.Fatal(err)
				}
			}
			if was, err := startup.Next(t.Context(), m); err != nil || len(was.Forced) != 1 || !was.Unmounted {
				t.Fatalf("%s: before the change: got %+v, %v", what, was, err)
			}
			for i := range 2 {
				changed, err := RemoveForce(t.Context(), m, "/cases/case-1")
				if err != nil || len(changed) != 1-i {
					t.Fatalf("%s: changed %v, %v", what, changed, err)
				}
			}
			if exists(s.Enabled()) == disabled {
				t.Errorf("%s: the manifest has moved", what)
			}
			if err := enableManifest(s, pod, Override{RestoreCase: "case-1"}); err != nil {
				t.Fatal(err)
			}
			if b, err := os.ReadFile(s.Enabled()); err != nil || string(b) != with {
				t.Errorf("%s: a rollback does not restore the original (%v):\n%s", what, err, b)
			}
		}
	}
}

// The flag is also removed from a wrapper script between systemd and etcd.
func TestForceInScripts(t *testing.T) {
	for text, forced := range map[string]bool{
		"#!/bin/sh\nexec /usr/bin/etcd --force-new-cluster --name a\n":                 true,
		"#!/bin/sh\nexport ETCD_FORCE_NEW_CLUSTER=true\nexec /usr/bin/etcd --name a\n": true,
		"#!/bin/sh\n# never --force-new-cluster\nexec /usr/bin/etcd --name a\n":        false,
		"#!/bin/sh\nexec /usr/bin/etcd --force-new-cluster=false --name a\n":           false,
	} {
		dir := t.TempDir()
		script := nodetest.Write(t, filepath.Join(dir, "start-etcd"), text)
		if err := os.Chmod(script, 0o755); err != nil {
			t.Fatal(err)
		}
		for _, exec := range []string{script, script + " --data-dir /d", "/bin/sh " + script} {
			if err := os.WriteFile(script, []byte(text), 0o755); err != nil {
				t.Fatal(err)
			}
			u := node.Unit{Name: "etcd.service", File: nodetest.Write(t, filepath.Join(dir, "etcd.service"), "[Service]\nExecStart="+exec+"\n")}
			m := cluster.Member{Name: "a", DataDir: "/d", Run: cluster.Supervisor{Systemd: "etcd.service"}}
			g, err := startup.OfUnit(u)
			if err != nil {
				t.Fatal(err)
			}
			if s, err := g.Next(m); err != nil || len(s.Forced) == 1 != forced || forced && s.Forced[0] != script || s.UnexpectedDir != "" {
				t.Errorf("%q as %q: %+v, %v", text, exec, s, err)
			}
			if _, err := removeForce(forcedFiles(t, g, m), m, "case-1"); err != nil {
				t.Error(err)
			}
			if s, err := g.Next(m); err != nil || len(s.Forced) > 0 {
				t.Errorf("%q as %q still has the flag: %+v, %v", text, exec, s, err)
			}
			info, err := os.Stat(script)
			if err != nil || info.Mode().Perm() != 0o755 {
				t.Errorf("the script is no longer executable: %v, %v", info.Mode(), err)
			}
		}
	}
}

// A second file that defines the pod counts like the manifest, because the kubelet could start either.
func TestAnotherFileForTheSamePod(t *testing.T) {
	dir := nodetest.Manifests(t, map[string]string{"etcd.yaml": nodetest.Etcd, "etcd.yaml.bak": strings.Replace(nodetest.Etcd, "    - etcd\n", "    - etcd\n    - --force-new-cluster\n", 1)})
	m := cluster.Member{Name: "cp-1", DataDir: "/var/lib/etcd", Run: cluster.Supervisor{StaticPod: filepath.Join(dir, "etcd.yaml")}}
	bak := filepath.Join(dir, "etcd.yaml.bak")
	if s, err := startup.Next(t.Context(), m); err != nil || !cmp.Equal(s.Forced, []string{bak}) {
		t.Fatalf("got %+v, %v; want the flag found in the second file", s, err)
	}
	if changed, err := RemoveForce(t.Context(), m, "case-1"); err != nil || !cmp.Equal(changed, []string{bak}) {
		t.Fatalf("RemoveForce = %v, %v; want only the second file", changed, err)
	}
	if exists(bak) || !exists(m.Run.StaticPod) {
		t.Error("the wrong file was moved out of the directory")
	}
}

// etcd's configuration file may be in the kubelet's directory. It is edited in place, because etcd
// needs it.
func TestRemoveForceFromConfigInManifestDir(t *testing.T) {
	dir := nodetest.Manifests(t, map[string]string{"etcd.yaml": "", ".etcd.conf.yml": "name: cp-1\nforce-new-cluster: true\n"})
	conf := filepath.Join(dir, ".etcd.conf.yml")
	pod := strings.Replace(nodetest.Etcd, "    - etcd\n", "    - etcd\n    - --config-file="+conf+"\n", 1)
	pod = strings.Replace(pod, "    volumeMounts:\n", "    volumeMounts:\n    - {name: conf, mountPath: "+dir+"}\n", 1)
	pod = strings.Replace(pod, "  volumes:\n", "  volumes:\n  - {name: conf, hostPath: {path: "+dir+"}}\n", 1)
	m := cluster.Member{Name: "cp-1", DataDir: "/var/lib/etcd", Run: cluster.Supervisor{StaticPod: nodetest.Write(t, filepath.Join(dir, "etcd.yaml"), pod)}}
	if changed, err := RemoveForce(t.Context(), m, "case-1"); err != nil || !cmp.Equal(changed, []string{conf}) {
		t.Fatalf("RemoveForce = %v, %v; want only the configuration file", changed, err)
	}
	if b, err := os.ReadFile(conf); err != nil || string(b) != "name: cp-1\n" {
		t.Errorf("got %q, %v; want only the name", b, err)
	}
}

// The error keeps the plan from starting the member.
func TestRemoveForceFailsIfFlagRemains(t *testing.T) {
	conf := nodetest.Write(t, filepath.Join(t.TempDir(), "etcd.yaml"), "force-new-cluster:\n  true\n")
	m := cluster.Member{Name: "a", Run: cluster.Supervisor{Process: &cluster.Process{Command: []string{"etcd", "--config-file", conf}}}}
	if _, err := RemoveForce(t.Context(), m, "/cases/case-1"); err == nil || !strings.Contains(err.Error(), "remove it manually") {
		t.Errorf("got %v, want an error that asks to remove the flag manually", err)
	}
}

func forcedFiles(t *testing.T, s startup.Start, m cluster.Member) []string {
	t.Helper()
	next, err := s.Next(m)
	must(t, err)
	return next.Forced
}
