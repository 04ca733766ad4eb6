package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/help"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// distributionOwned returns the refusal of a command that does not apply to a cluster with embedded
// members, or nil. Session.LoadConfig returns it for such a cluster.
func distributionOwned(c *cobra.Command) error {
	name := strings.TrimPrefix(help.ShortPath(c), c.Root().Name()+" ")
	var why, instead i18n.Text
	switch name {
	case "certs rotate-ca", "certs rotate-sa-key", "certs new-ca":
		why = i18n.Textf("it keeps its CAs and its service account key in etcd, and does not start if the files are newer")
		instead = i18n.Textf("use `k3s certificate rotate-ca`, which also rotates the service account key; k3s restores a lost CA file when it starts")
	case "nodes repair":
		why = i18n.Textf("a server generates its own certificates and has no static pods")
		instead = i18n.Textf("restore lost settings with `salvor vault put-back --only-host HOST`, then run `salvor recover`")
	case "power off", "power reboot", "power ups":
		why = i18n.Textf("its container runtime stops with the kubelet, so Salvor cannot stop the pods in order")
		instead = i18n.Textf("run `salvor backup` and `kubectl drain`, then shut down or reboot with systemctl or your UPS software, agents first")
	case "standby", "standby follow", "standby takeover", "standby unfence", "standby gate-unit":
		why = i18n.Textf("Salvor does not keep a standby's token and CAs in sync with the primary's")
		instead = i18n.Textf("to move the cluster to other hosts, run `salvor vault put-back`, then `salvor recover --readdress OLD=NEW`")
	default:
		return nil
	}
	return i18n.WithHint(i18n.Errorf("%w: `salvor %s` does not support k3s: %s", plan.ErrRefused, name, why), "%s", instead)
}
