package heal

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// OffText says that self-healing is turned off on a host.
func OffText(host string, why i18n.Text) i18n.Text {
	return i18n.New("heal.is-off",
		"Self-healing is turned off on %s (%s). Run `salvor cluster heal on` on that host to turn it back on.", host, why)
}

func unsteadyText() i18n.Text {
	return i18n.New("heal.unsteady", "The symptoms keep changing. Run `salvor diagnose`.")
}

func mountText(host, mount string) i18n.Text {
	return i18n.New("heal.mount", "Cannot confirm that etcd's volume (%[2]s) is mounted on %[1]s.", host, mount)
}

func notRepairableText(member string, state cluster.State) i18n.Text {
	return i18n.New(notRepairable, "Member %s is in state %s. Run `salvor diagnose`.", member, state)
}
