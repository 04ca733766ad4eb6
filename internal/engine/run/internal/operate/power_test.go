package operate

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/test/systemd"
)

func TestIntegrationHaltedUnitStaysEnabled(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	systemd.Service(t, "store", "ExecStart=/bin/sleep 300", `ExecStopPost=/bin/sh -c "sleep 0.5; touch /run/clean"`)
	must(t, systemctl(t.Context(), "start", "store"))
	if must(t, HaltUnit(t.Context(), "store")); !exists("/run/clean") || node.UnitDisabled("store") {
		t.Error("the unit did not stop gracefully, or would stay down after a reboot")
	}
	must(t, WakeUnit(t.Context(), "store"))
	wantError(t, WakeUnit(t.Context(), "absent"), "absent.service")
}

func TestIntegrationSwitchOffIsDelayedAndCancelable(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	due := func() bool { return systemctl(t.Context(), "is-active", powerTimer) == nil }
	for range 2 {
		if must(t, SwitchOff(t.Context(), "nothing")); !due() || ShuttingDown(t.Context()) {
			t.Fatalf("scheduled: %v, shutting down: %v; want true and false", due(), ShuttingDown(t.Context()))
		}
	}
	if out, err := exec.Command("systemctl", "cat", "salvor-power.service").Output(); err != nil || !strings.Contains(string(out), "nothing.target") {
		t.Errorf("got unit %s, %v; want nothing.target", out, err)
	}
	for range 2 {
		if must(t, CancelSwitchOff(t.Context())); due() {
			t.Error("the power-off is still scheduled")
		}
	}
}

func TestIntegrationReloadUnits(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	systemd.Service(t, "store", "ExecStart=/bin/sleep 300")
	must(t, systemctl(t.Context(), "start", "store"))
	must(t, writeDisableDropIn(node.DisablePaths("store")))
	must(t, ReloadUnits(t.Context()))
	if u, err := node.ShowUnit(t.Context(), "store"); err != nil || len(u.DropIns) != 1 {
		t.Errorf("systemd has the drop-ins %v, %v; want one", u.DropIns, err)
	}
}
