package rpc

import (
	"context"
	"io"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/vault/collect"
)

const digestSource = "object-digests"

type digestParams struct {
	request
	Source  string `json:"source"`
	Running bool   `json:"running,omitempty"`
}

// Digests summarizes the objects of a member, a snapshot or a copied data dir on its host. The facts
// show whether a member can be queried.
func (f *Fleet) Digests(ctx context.Context, facts cluster.Facts, source cluster.Source) (c cluster.Contents, err error) {
	hostName, running := source.Host, false
	if source.Kind == cluster.SourceSurvivor {
		member, _ := f.Config.Member(source.Name)
		observed, _ := facts.Member(source.Name)
		hostName, running = member.Host, observed.Live.OK
	}
	h, err := f.Host(hostName)
	if err != nil {
		return c, err
	}
	stream, err := h.stream(ctx, digestSource, digestParams{h.request(f.Config), source.String(), running})
	if err != nil {
		return c, err
	}
	defer stream.Close()
	if c.Objects, err = collect.ReadDigests(stream); err != nil {
		return c, err
	}
	err = stream.Result(&c.Revision)
	return c, err
}

func serveDigests(ctx context.Context, p digestParams, w io.Writer) (revision int64, err error) {
	h, err := p.host()
	if err != nil {
		return 0, err
	}
	return collect.WriteDigests(ctx, p.Config, h.StatePath(), cluster.ParseSource(p.Source), p.Running, w)
}
