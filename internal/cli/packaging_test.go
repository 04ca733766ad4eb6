package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/session"
)

// TestPodManifest parses the agent's DaemonSet strictly, and checks its settings and command line.
func TestPodManifest(t *testing.T) {
	text, err := os.ReadFile("../../packaging/salvor-agent.yaml")
	check(t, err)
	d := decodeDaemonSet(t, text)
	pod := d.Spec.Template.Spec
	if d.APIVersion != "apps/v1" || d.Kind != "DaemonSet" || len(pod.Containers) != 1 {
		t.Fatalf("%s %s with %d containers", d.APIVersion, d.Kind, len(pod.Containers))
	}
	for k, v := range d.Spec.Selector.MatchLabels {
		if d.Spec.Template.Labels[k] != v {
			t.Errorf("the pods lack the label %s of the selector: the API server refuses that", k)
		}
	}
	if !pod.HostNetwork || pod.DNSPolicy != corev1.DNSDefault {
		t.Errorf("host network %v, DNS %s: the agent must not depend on the cluster's network or DNS", pod.HostNetwork, pod.DNSPolicy)
	}
	if _, ok := pod.NodeSelector["node-role.kubernetes.io/control-plane"]; !ok {
		t.Errorf("node selector %v", pod.NodeSelector)
	}
	c := pod.Containers[0]
	checkServiceCommand(t, c.Command[1:], "agent")
	if s := c.SecurityContext; s.Privileged != nil || !*s.ReadOnlyRootFilesystem || *s.AllowPrivilegeEscalation || !slices.Contains(s.Capabilities.Drop, "ALL") {
		t.Errorf("security context %+v", s)
	}
	if c.LivenessProbe != nil {
		t.Error("a liveness probe would restart the agent after a failed backup")
	}
	for _, e := range c.Env {
		if e.Name != "TMPDIR" {
			t.Errorf("%s in the environment: secrets belong in files", e.Name)
		}
	}
	checkMounts(t, pod, c)
}

// checkMounts checks that the agent's inputs are mounted read-only at their paths on the node, and
// that only its own directory is writable.
func checkMounts(t *testing.T, pod corev1.PodSpec, c corev1.Container) {
	t.Helper()
	volumes := map[string]corev1.HostPathVolumeSource{}
	for _, v := range pod.Volumes {
		volumes[v.Name] = *v.HostPath
	}
	missing := []string{"/etc/salvor", "/etc/kubernetes", "/etc/ssl", "/etc/systemd/system", "/var/lib", "/var/lib/salvor"}
	for _, m := range c.VolumeMounts {
		v, ok := volumes[m.Name]
		if !ok || v.Path != m.MountPath || m.SubPath != "" {
			t.Errorf("%s is mounted from %s, want the same path", m.MountPath, v.Path)
		}
		if made := *v.Type == corev1.HostPathDirectoryOrCreate; m.ReadOnly == made || made != (m.MountPath == "/var/lib/salvor") {
			t.Errorf("%s: read-only %v, type %s", m.MountPath, m.ReadOnly, *v.Type)
		}
		missing = slices.DeleteFunc(missing, func(p string) bool { return p == m.MountPath })
		delete(volumes, m.Name)
	}
	if len(missing)+len(volumes) > 0 {
		t.Errorf("not mounted: %v; not used: %v", missing, volumes)
	}
}

// decodeDaemonSet parses a file with exactly one document. Unknown fields are errors.
func decodeDaemonSet(t *testing.T, text []byte) appsv1.DaemonSet {
	t.Helper()
	var doc any
	in := yaml.NewDecoder(bytes.NewReader(text))
	check(t, in.Decode(&doc))
	if err := in.Decode(new(any)); !errors.Is(err, io.EOF) {
		t.Fatalf("a second document: %v", err)
	}
	b, err := json.Marshal(doc)
	check(t, err)
	var d appsv1.DaemonSet
	strict := json.NewDecoder(bytes.NewReader(b))
	strict.DisallowUnknownFields()
	check(t, strict.Decode(&d))
	return d
}

// commandOf checks that a command line and its flags are valid, without running it.
func commandOf(t *testing.T, line []string) *cobra.Command {
	t.Helper()
	sess := &session.Session{UI: &console.UI{}, Version: version}
	c, rest, err := newRoot(sess).Find(line)
	if err == nil {
		err = c.ParseFlags(rest)
	}
	if err == nil {
		err = c.ValidateArgs(c.Flags().Args())
	}
	if err != nil || !c.Runnable() || !c.HasParent() {
		t.Fatalf("salvor %q is not a valid command: %v", line, err)
	}
	return c
}

// checkServiceCommand checks that a line runs the command with /etc/salvor/salvor.yaml.
func checkServiceCommand(t *testing.T, line []string, command string) {
	t.Helper()
	if c := commandOf(t, line); c.CommandPath() != "salvor "+command || c.Flag("config").Value.String() != "/etc/salvor/salvor.yaml" {
		t.Errorf("%q, want %s with /etc/salvor/salvor.yaml", line, command)
	}
}

// TestUnits checks the command line of each systemd unit.
func TestUnits(t *testing.T) {
	commands := map[string]string{"salvor-agent.service": "agent", "salvor-heal.service": "heal run", "salvor-standby.service": "standby follow", "salvor-ups.service": "power ups"}
	units, err := filepath.Glob("../../packaging/*.service")
	if err != nil || len(units) != len(commands) {
		t.Fatalf("the units are %v, want those of %v: %v", units, commands, err)
	}
	for _, unit := range units {
		text, err := os.ReadFile(unit)
		check(t, err)
		line := regexp.MustCompile(`(?m)^ExecStart=(\S+) (.+)$`).FindSubmatch(text)
		if line == nil || string(line[1]) != "/usr/local/bin/salvor" {
			t.Fatalf("%s has no command line: %q", unit, line)
		}
		checkServiceCommand(t, strings.Fields(string(line[2])), commands[filepath.Base(unit)])
	}
}
