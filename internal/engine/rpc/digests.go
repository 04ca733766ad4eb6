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
func (f *Fleet) Digests(ctx context.Context, facts cluster.Facts, source cluster.Source) (cluster.ObjectDigests, error) {
	hostName, running := source.Host, false
	if source.Kind == cluster.SourceSurvivor {
		member, _ := f.Config.Member(source.Name)
		observed, _ := facts.Member(source.Name)
		hostName, running = member.Host, observed.Live.OK
	}
	h, err := f.Host(hostName)
	if err != nil {
		return nil, err
	}
	stream, err := h.stream(ctx, digestSource, digestParams{h.request(f.Config), source.String(), running})
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	all, err := collect.ReadDigests(stream)
	if err != nil {
		return nil, err
	}
	return all, stream.Result(&struct{}{})
}

func serveDigests(ctx context.Context, p digestParams, w io.Writer) (struct{}, error) {
	h, err := p.host()
	if err == nil {
		err = collect.WriteDigests(ctx, p.Config, h.StatePath(), cluster.ParseSource(p.Source), p.Running, w)
	}
	return struct{}{}, err
}
