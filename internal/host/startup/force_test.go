package startup

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func writeTemp(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestForceInConfigurationFile covers every spelling that makes etcd remove the other members.
func TestForceInConfigurationFile(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"force-new-cluster: yes\n", "force-new-cluster: On # once\n", "Force-New-Cluster: true\n", "'force-new-cluster': y\n",
		"force-new-cluster: false\nname: a\nforce-new-cluster: true\n", "{name: a, force-new-cluster: true}",
		`{"name":"a","force-new-cluster":true}`, "{\n  \"name\": \"a\",\n  \"force-new-cluster\": true\n}\n",
	} {
		for forced, text := range map[bool]string{true: text, false: WithoutForce(text)} {
			s := OfProcess(cluster.Process{Command: []string{"etcd", "--config-file", writeTemp(t, "etcd.yaml", text)}})
			if next, err := s.Next(cluster.Member{}); err != nil || (len(next.Forced) > 0) != forced {
				t.Errorf("%q: forced by %v (%v), want %v", text, next.Forced, err, forced)
			}
		}
	}
	b, err := joinConfig(writeTemp(t, "etcd.yaml", "name: 'no'\nname: 'on'\npeer-transport-security: {client-cert-auth: yes}\n"), "a=b")
	if err != nil || !strings.Contains(string(b), "client-cert-auth: true") || !strings.Contains(string(b), `name: "on"`) {
		t.Errorf("a member would join with\n%s(%v)", b, err)
	}
}

// TestForceInSourcedFile checks that the setting is found in a file that a script sources.
func TestForceInSourcedFile(t *testing.T) {
	t.Parallel()
	env := writeTemp(t, "etcd.env", "export ETCD_FORCE_NEW_CLUSTER=true\n")
	for script, forced := range map[string]bool{". " + env + "\nexec etcd": true, "set -a; source '" + env + "'; exec etcd": true, "# . " + env + "\nexec etcd": false} {
		for _, command := range [][]string{{"/bin/sh", "-c", script}, {writeTemp(t, "start", "#!/bin/sh\n"+script)}} {
			next, err := OfProcess(cluster.Process{Command: command}).Next(cluster.Member{})
			if err != nil || (len(next.Forced) == 1 && next.Forced[0] == env) != forced {
				t.Errorf("%q: forced by %v (%v), want %v", script, next.Forced, err, forced)
			}
		}
	}
}

// TestWithoutForceKeepsOtherSettings checks that the remaining text starts etcd as before.
func TestWithoutForceKeepsOtherSettings(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"ExecStart=etcd \\\n  --force-new-cluster\nRestart=always\n": "ExecStart=etcd \\\n\nRestart=always\n",
		"ETCD_FORCE_NEW_CLUSTER=true exec etcd --name a\n":           "exec etcd --name a\n",
		"ETCD_FORCE_NEW_CLUSTER=1 \\\n  etcd\n":                      "\\\n  etcd\n",
		"ExecStart=etcd --name=a --force-new-cluster=${FORCE}\n":     "ExecStart=etcd --name=a\n",
		"ExecStart=etcd --name=a --force-new-cluster=\"true\"\n":     "ExecStart=etcd --name=a\n",
		"Environment=A=b ETCD_FORCE_NEW_CLUSTER=\"true\"\n":          "Environment=A=b\n",
		"A=b\r\nETCD_FORCE_NEW_CLUSTER='true' # once\r\n":            "A=b\r\n",
		"{\"a\": 1,\n \"force-new-cluster\": true\n}":                "{\"a\": 1,\n \"force-new-cluster\": false\n}",
	} {
		if got := WithoutForce(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

// TestWithoutForceKeepsScriptsValid checks that an edited script still runs, without the setting.
func TestWithoutForceKeepsScriptsValid(t *testing.T) {
	t.Parallel()
	for _, script := range []string{
		"export ETCD_FORCE_NEW_CLUSTER=true;\n",
		"ETCD_FORCE_NEW_CLUSTER=$(echo true)\n",
		"ETCD_FORCE_NEW_CLUSTER=\"$(echo true)\"\n",
		"ETCD_FORCE_NEW_CLUSTER=`echo true`\n",
		"true && ETCD_FORCE_NEW_CLUSTER=true\n",
		"if true; then\n  # once\n  export ETCD_FORCE_NEW_CLUSTER=true\nfi\n",
		"f() { # once\nETCD_FORCE_NEW_CLUSTER=true\n}\nf\n",
		"ETCD_FORCE_NEW_CLUSTER=true\n: \"${ETCD_FORCE_NEW_CLUSTER}\"\n",
	} {
		for forced, text := range map[bool]string{true: script, false: WithoutForce(script)} {
			out, err := exec.Command("sh", "-ec", text+"printf %s \"$ETCD_FORCE_NEW_CLUSTER\"").CombinedOutput()
			if err != nil || (string(out) == "true") != forced {
				t.Errorf("%q: %q, %v; want forced %v", text, out, err, forced)
			}
		}
	}
}
