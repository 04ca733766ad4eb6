package sftp

import (
	"net/url"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/homedir"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/ssh"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Kind returns the functions that parse and open SFTP targets.
func Kind() target.Kind {
	return target.Kind{
		Media:          "disk",
		Options:        []string{"identity", "knownHosts"},
		Parse:          parseURL,
		Open:           openTarget,
		CheckForAgents: checkKey,
	}
}

func openTarget(t cluster.VaultTarget, props target.Properties) (target.Target, error) {
	return New(t.Name, *t.SFTP, sshconfig.Default(), props)
}

func parseURL(u *url.URL, t *cluster.VaultTarget) error {
	address, q := u.Host, u.Query()
	if u.User != nil {
		address = u.User.Username() + "@" + address
	}
	t.SFTP = &cluster.VaultSFTP{Address: address, Path: u.Path, Identity: q.Get("identity"), KnownHosts: q.Get("knownHosts")}
	_, err := Options(*t.SFTP, sshconfig.Default())
	return err
}

// checkKey refuses a target whose SSH key would let the hosts log in to each other.
func checkKey(t cluster.VaultTarget, hosts []cluster.Host) error {
	config := sshconfig.Default()
	personal := ssh.DefaultIdentities(config.Home)
	for _, h := range hosts {
		if o, err := ssh.OptionsFor(h, config, ""); err == nil {
			personal = slices.Concat(personal, o.Identities, o.Address.Identities)
		}
	}
	if t.SFTP.Identity == "" || slices.Contains(personal, homedir.Expand(t.SFTP.Identity)) {
		return i18n.WithHint(i18n.Errorf("the agents need an SSH key that is only for this target, because it is copied to every node"),
			"add ?identity=KEY&knownHosts=FILE to the target")
	}
	if t.SFTP.KnownHosts == "" {
		return i18n.WithHint(i18n.Errorf("the agents need the server's host key"),
			"add &knownHosts=FILE to the target, and name the server as the nodes reach it, not by an SSH alias")
	}
	return nil
}
