package plan

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// UnlistedAPIServer is an API server that the data names, and that Salvor cannot stop.
type UnlistedAPIServer struct {
	// Address is what --gone accepts: the host's name if the host is listed, and otherwise its IP address.
	Address string
	Why     i18n.Text
}

// checkAPIServersStop refuses a rebuild that may leave an API server running, which would keep serving
// the old data from its cache. A takeover is never refused, because the primary is already fenced.
func (b rebuilder) checkAPIServersStop() error {
	cfg := b.facts.Config
	var left []string
	var why i18n.Text
	for _, n := range cfg.APIServers() {
		if h, _ := cfg.Host(n.Host); !h.Gone && !b.reached(n.Host) && !b.reset[n.Host] && !isStacked(cfg, n.Host) {
			seen, _ := b.facts.Host(n.Host)
			left, why = append(left, n.Host), seen.Reached.Explain()
		}
	}
	allStacked := !slices.ContainsFunc(cfg.Members, func(m cluster.Member) bool { return !isStacked(cfg, m.Host) })
	for _, s := range b.choices.UnlistedAPIServers {
		if allStacked {
			b.warnAPIUnreached(s.Address)
		} else {
			left, why = append(left, s.Address), s.Why
		}
	}
	if len(left) == 0 || b.choices.Takeover != nil {
		return nil
	}
	err := i18n.Errorf("%w: the API server on %s cannot be stopped, and would keep serving the old data: %s", ErrInsufficientFacts, strings.Join(left, ", "), why)
	// Not a hint, which the command line would replace with the advice of the diagnosis.
	return i18n.Errorf("%w; %s", err, i18n.Textf("restore access to it, or make sure that it is stopped and pass --gone %s", strings.Join(left, ",")))
}

// isStacked reports whether a host's API server connects only to the member beside it. If a rebuild
// leaves that member out, the API server never reaches the new cluster.
func isStacked(cfg cluster.Config, host string) bool {
	n, _ := cfg.Node(host)
	hasPodMember := slices.ContainsFunc(cfg.Members, func(m cluster.Member) bool { return m.Host == host && m.Run.StaticPod != "" })
	return hasPodMember && n.APIServer.StaticPod != ""
}

func (b *builder) warnOfMissingCredentials(apis []cluster.Node) {
	if !apis[0].HasAPIAccess() {
		b.plan.Warnings = append(b.plan.Warnings, i18n.Textf("No reachable host has an admin kubeconfig or the CA key. Kubernetes will be restarted, but neither it nor a quarantine can be verified."))
	}
}

func (b *builder) warnAPIUnreached(host string) {
	b.warn("warning.api-unreached",
		"The API server on %s cannot be disabled because the host is unreachable. If it is still running, it serves only the data of its local etcd member.", host)
}
