package plan

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Name returns the display name of a plan. A takeover is not named after its scenario, because
// nothing has failed on the standby.
func (p Plan) Name() i18n.Text {
	switch {
	case p.TakesOver():
		return i18n.Textf("failover to the standby")
	case p.Task != "":
		return p.Task.Text()
	}
	return p.Scenario.Text()
}

// Text returns the display name of the task.
func (t Task) Text() i18n.Text {
	switch t {
	case TaskCanary:
		return i18n.Textf("canary")
	case TaskRelease:
		return i18n.Textf("node release")
	case TaskReturn:
		return i18n.Textf("node return to service")
	case TaskReplace:
		return i18n.Textf("host replacement")
	case TaskHold:
		return i18n.Textf("eviction pause")
	case TaskRebind:
		return i18n.Textf("PVC rebind")
	case TaskVelero:
		return i18n.Textf("Velero restore")
	case TaskRotateCA:
		return i18n.Textf("CA rotation")
	case TaskRotateSAKey:
		return i18n.Textf("service account key rotation")
	case TaskRepair:
		return i18n.Textf("control plane repair")
	case TaskDowngrade:
		return i18n.Textf("downgrade")
	case TaskRepairNode:
		return i18n.Textf("node file repair")
	case TaskNewCA:
		return i18n.Textf("new CAs")
	case TaskPowerOff:
		return i18n.Textf("shutdown")
	case TaskPowerOn:
		return i18n.Textf("cluster power-on")
	case TaskReboot:
		return i18n.Textf("reboot")
	case TaskProtect:
		return i18n.Textf("agent setup")
	case TaskUnprotect:
		return i18n.Textf("agent removal")
	case TaskLift:
		return i18n.Textf("quarantine lift")
	case TaskFence:
		return i18n.Textf("fencing of the primary control plane")
	case TaskUnfence:
		return i18n.Textf("unfencing of the primary control plane")
	case TaskPool:
		return i18n.Textf("load balancer update")
	case TaskCertificates:
		return i18n.Textf("certificate renewal")
	case TaskHoldBack:
		return i18n.Textf("disabling a host that has not joined")
	case TaskPutBack:
		return i18n.Textf("file restore from a backup")
	case TaskUndo:
		return i18n.Textf("undo of changes")
	case TaskUndelete:
		return i18n.Textf("deleted objects")
	}
	return i18n.Verbatim(string(t))
}
