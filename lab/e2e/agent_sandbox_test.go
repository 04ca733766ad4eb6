package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// TestAgentSandbox runs a watching agent from the shipped unit on cp-1, and from the shipped
// pod on cp-2. Their sandboxes must cause no finding, and must not hide a failed disk.
func TestAgentSandbox(t *testing.T) {
	v := cleanLab(t).vault()
	v.run("salvor", "backup")
	const watch = "watch: {every: 5s}"
	unit, pod := v.lab.ControlPlanes()[0], v.lab.ControlPlanes()[1]
	hosts := []string{unit.Name, pod.Name}
	v.install(unit, "salvor-agent", watch, ":")
	v.installAgentFiles(pod)
	_, err := v.on(pod.Name, "echo '"+watch+"' >>/etc/salvor/salvor.yaml")
	v.must(err)
	v.must(v.api(http.MethodPost, daemonSets, v.daemonSet(pod.Name), nil))
	for _, host := range hosts {
		v.until("a healthy cluster: the agent on "+host, func() error { return v.agentAgrees(host, "") })
	}

	// While a member serves, its disk is evidently writable.
	stop := "mv /etc/kubernetes/manifests/etcd.yaml /root/"
	if v.layout == "external" {
		stop = "systemctl stop etcd"
	}
	for _, host := range hosts {
		_, err := v.on(host, stop)
		v.must(err)
	}
	for _, host := range hosts {
		v.until("stopped members: the agent on "+host, func() error { return v.agentAgrees(host, string(rules.QuorumLost)) })
	}

	for i, host := range hosts {
		v.inject("read-only", host)
		want := string(rules.DiskReadOnly) + " " + v.members()[i]
		v.until("a read-only disk: the agent on "+host, func() error {
			found, err := v.agentFindings(host)
			if err == nil && !slices.Contains(found, want) {
				err = fmt.Errorf("got findings %q, want %q", found, want)
			}
			return err
		})
	}
}

// agentAgrees fails if a host's agent lacks a finding with the given code, or has a warning
// that `salvor diagnose` does not have from outside the sandbox.
func (v *testVault) agentAgrees(host, code string) error {
	found, err := v.agentFindings(host)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(append(found, ""), func(f string) bool { return strings.HasPrefix(f, code) }) {
		return fmt.Errorf("got findings %q, want %s", found, code)
	}
	out, _, _ := v.try("salvor", "diagnose", "-o", "json") // diagnose exits non-zero if it has findings
	var outside struct {
		Findings []struct{ Code, Subject string }
	}
	if err := json.Unmarshal([]byte(out), &outside); err != nil {
		return err
	}
	for _, o := range outside.Findings {
		found = slices.DeleteFunc(found, func(f string) bool { return f == o.Code+" "+o.Subject })
	}
	if len(found) > 0 {
		return fmt.Errorf("only the agent finds %q", found)
	}
	return nil
}

// agentFindings returns the warnings and critical findings in an agent's metrics, as
// "CODE SUBJECT".
func (v *testVault) agentFindings(host string) ([]string, error) {
	metrics, err := v.on(host, `exec 3<>/dev/tcp/127.0.0.1/9379 && printf 'GET /metrics HTTP/1.0\r\n\r\n' >&3 && cat <&3`)
	if err != nil {
		return nil, err
	}
	if !strings.Contains(metrics, "salvor_diagnosis_timestamp_seconds") {
		return nil, errors.New("the agent has no diagnosis yet")
	}
	var found []string
	series := regexp.MustCompile(`salvor_finding\{caused="[01]",code="(.*?)",confidence=".*?",severity="(?:warning|critical)",subject="(.*?)"`)
	for _, m := range series.FindAllStringSubmatch(metrics, -1) {
		found = append(found, m[1]+" "+m[2])
	}
	return found, nil
}
