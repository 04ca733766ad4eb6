package release

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/test/systemd"
)

// TestIntegrationPackageScripts runs the scripts of the deb and rpm packages as an upgrade and a removal do.
func TestIntegrationPackageScripts(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	run := func(name string, args ...string) string {
		t.Helper()
		out, err := exec.Command(name, args...).CombinedOutput()
		if err != nil {
			t.Fatalf("%s %v: %v: %s", name, args, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	pid := func(unit string) string { return run("systemctl", "show", "--value", "--property=MainPID", unit) }
	const scripts, stopped = "../../packaging/scripts/", "0"
	for _, unit := range []string{"salvor-agent", "salvor-heal", "salvor-standby", "salvor-ups"} {
		systemd.Service(t, unit, "ExecStart=/bin/sleep infinity")
	}

	run(scripts+"postinstall.sh", "configure")
	if got := pid("salvor-agent"); got != stopped {
		t.Fatalf("the installation started the agent as PID %s", got)
	}

	run("systemctl", "start", "salvor-agent", "salvor-heal")
	for _, upgrade := range []string{"upgrade", "1"} {
		agent, healer := pid("salvor-agent"), pid("salvor-heal")
		run(scripts+"preremove.sh", upgrade)
		out := run(scripts+"postinstall.sh", "configure")
		if got := pid("salvor-agent"); got == agent || got == stopped {
			t.Errorf("agent PID after an upgrade = %s, want a new process (was %s)", got, agent)
		}
		if got := pid("salvor-heal"); got != healer {
			t.Errorf("healer PID after an upgrade = %s, want %s", got, healer)
		}
		if !strings.Contains(out, "systemctl restart salvor-heal") || strings.Contains(out, "salvor-ups") {
			t.Errorf("upgrade output = %q, want a reminder for salvor-heal only", out)
		}
	}

	for _, removal := range []string{"remove", "0"} {
		run("systemctl", "start", "salvor-agent", "salvor-heal")
		run(scripts+"preremove.sh", removal)
		if agent, healer := pid("salvor-agent"), pid("salvor-heal"); agent != stopped || healer != stopped {
			t.Errorf("after preremove %s, the agent has PID %s and the healer %s, want both stopped", removal, agent, healer)
		}
	}
}
