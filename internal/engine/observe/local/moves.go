package local

import (
	"context"
	"net"
	"net/url"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
	"github.com/salvor-project/salvor/internal/repair/readdress"
)

// addressUse reads where the host's files refer to its addresses and its name.
func (h localHost) addressUse(ctx context.Context) (cluster.AddressFacts, error) {
	facts, _, err := readdress.Host{Config: h.cfg, Name: h.host}.Observe(ctx)
	return facts, err
}

// withOldClientURL returns a member with the client URL at which it answers while it still runs
// with its old address. It may be serving, and a plan has to know that.
func (h localHost) withOldClientURL(ctx context.Context, member cluster.Member) cluster.Member {
	if len(h.cfg.Moves) == 0 || len(member.ClientURLs) == 0 {
		return member
	}
	start, err := distro.OfMember(member).NextStart(ctx, h.root, member, func() bootstrap.Entries { return nil })
	if err != nil || !slices.ContainsFunc(start.ListenURLs, h.cfg.Moves.Mentioned) {
		return member
	}
	client, err := url.Parse(member.ClientURLs[0])
	if err != nil {
		return member
	}
	old := h.cfg.Moves.Reverse().Replace(member.ClientURLs[0])
	for _, u := range start.ListenURLs {
		if e, err := url.Parse(u); err == nil && e.Port() == client.Port() && net.ParseIP(e.Hostname()).IsLoopback() {
			old = u // a loopback URL works even if the old address is gone
		}
	}
	member.ClientURLs = []string{old}
	return member
}
