package audit

import "github.com/salvor-project/salvor/internal/base/i18n"

// Title returns what a passed check has confirmed. Any other check is titled with only its subject,
// because "Every PVC has a backup" beside a warning would state the opposite of the result.
func (i Item) Title() i18n.Text {
	subject, confirmed := titles(i.Check)
	if i.Grade.Passed() && !confirmed.IsZero() {
		return confirmed
	}
	return subject
}

func titles(check string) (subject, confirmed i18n.Text) {
	switch check {
	case "health":
		return i18n.Textf("Current health"), i18n.Text{}
	case "backups":
		return i18n.Textf("Backups"), i18n.Textf("Backups are recent, test-restored and replicated")
	case "keys":
		return i18n.Textf("Keys in the newest backup"), i18n.Textf("The newest backup has all keys")
	case "complete":
		return i18n.Textf("Resources in the newest backup"), i18n.Textf("The newest backup has all resources")
	case "drill":
		return i18n.Textf("Drills"), i18n.Textf("A drill passed recently")
	case "heal":
		return i18n.Textf("Self-healing"), i18n.Textf("Healers are running and enabled")
	case "standby":
		return i18n.Textf("Standby control plane"), i18n.Textf("The standby could take over")
	case "power":
		return i18n.Textf("Power-on after a UPS shutdown"), i18n.Textf("Hosts can be powered on after a UPS shutdown")
	case "alarm":
		return i18n.Textf("Backup schedule and alerts"), i18n.Textf("Backup schedule and alerts are configured")
	case "certificates":
		return i18n.Textf("Certificates"), i18n.Textf("Certificates are valid for a month, CAs for a year")
	case "failure-domains":
		return i18n.Textf("Failure domains"), i18n.Textf("etcd survives the loss of one host or zone")
	case "clocks":
		return i18n.Textf("Clock synchronization"), i18n.Textf("Clocks are synchronized")
	case "write-caches":
		return i18n.Textf("Disk write caches"), i18n.Textf("etcd's fsync calls reach the disks")
	case "load-balancer":
		return i18n.Textf("Load balancer health checks"), i18n.Textf("The load balancer checks /readyz")
	case "rebuild":
		return i18n.Textf("Starting without a registry"), i18n.Textf("Control plane hosts can start without a registry")
	case "volumes":
		return i18n.Textf("PVC backups"), i18n.Textf("Every PVC has a backup")
	case "api-versions":
		return i18n.Textf("APIs scheduled for removal"), i18n.Textf("No API scheduled for removal was used since the API servers started")
	}
	return i18n.Verbatim(check), i18n.Text{}
}
