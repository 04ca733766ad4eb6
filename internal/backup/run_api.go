package backup

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/dump"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// runThroughAPI backs up the objects of a managed cluster. If their revision is compacted meanwhile, it
// starts again. The second attempt continues past a compaction, because a backup that spans several
// revisions is better than none.
func (j Job) runThroughAPI(ctx context.Context) (vault.Result, error) {
	cfg := j.Fleet.Config
	c, err := client.ForNode(cfg.Managed.Node())
	if err != nil {
		return vault.Result{}, err
	}
	defer c.Close()
	of, err := managedIdentity(ctx, cfg)
	if err != nil {
		return vault.Result{}, err
	}
	o := dump.Options{Exclude: cfg.Managed.Exclude}
	earlier := j.findPredecessors(ctx)
	take := func() (vault.Result, error) { return j.attemptThroughAPI(ctx, c, of, o, earlier) }
	res, err := j.withRoom(ctx, earlier, take)
	if errors.Is(err, dump.ErrCompacted) {
		j.Say("the API server compacted its history during the backup; starting again")
		o.OutlastCompaction = true
		return take()
	}
	return res, err
}

// managedIdentity reads the kube-system UID of a managed cluster.
func managedIdentity(ctx context.Context, cfg cluster.Config) (catalog.Cluster, error) {
	of := catalog.Cluster{Name: cfg.Cluster}
	c, err := client.ForNode(cfg.Managed.Node())
	if err != nil {
		return of, err
	}
	defer c.Close()
	if of.KubeSystemUID, err = dump.SystemUID(ctx, c); err != nil {
		return of, i18n.Errorf("read the identity of the cluster: %w", err)
	}
	return of, nil
}

func (j Job) attemptThroughAPI(ctx context.Context, c *client.Client, of catalog.Cluster, o dump.Options, earlier predecessors) (res vault.Result, err error) {
	cfg := j.Fleet.Config
	files := bundle.Bundle{Format: bundle.Format, Cluster: cfg.Cluster, Created: j.Now().UTC().Truncate(time.Second), API: j.fetchDiscovery(ctx)}
	if files.Config, err = config.Render(cfg, nil); err != nil {
		return res, err
	}
	b, err := j.begin(ctx, of)
	if err != nil {
		return res, err
	}
	defer func() {
		if err != nil && len(res.Receipts) == 0 {
			b.Abandon(ctx)
		}
	}()
	source := i18n.Textf("the API at %s", cfg.Managed.Server)
	j.Say("backup %s: %s", b.ID(), source)
	var read dump.Summary
	err = storePart(ctx, b, ObjectsPart, func(w io.Writer) (err error) {
		read, err = dump.Read(ctx, c, o, func(r dump.Record) error { return r.Encode(w) })
		return err
	})
	if err == nil {
		err = storePart(ctx, b, BundlePart, files.Write)
	}
	if err != nil {
		return res, err
	}
	facts := vault.Facts{Revision: read.Revision, Source: source.String(), Fence: j.fenceFor(b), Tee: j.keepReadBack(),
		Objects: &catalog.Objects{Count: read.Count, Later: read.Later, Excluded: o.Exclude},
		History: earlier.history(of, j.Now(), j.NewCluster), Unchecked: earlier.unchecked,
		Tools:   map[string]string{"salvor": j.Version, "kubernetes": serverVersion(ctx, c)},
		Missing: append(otherClusterNote(of, earlier.expected.Cluster), GapNotes(read.Gaps)...)}
	return b.Commit(ctx, facts)
}

func serverVersion(ctx context.Context, c *client.Client) string {
	ctx, cancel := context.WithTimeout(ctx, discoveryTimeout)
	defer cancel()
	version, _, _ := c.Object(ctx, "/version")
	return cmp.Or(edit.Text(version, "gitVersion"), "unknown")
}

// GapNotes returns a note for each resource that could not be read.
func GapNotes(gaps []dump.Gap) (notes []catalog.Note) {
	for _, g := range gaps {
		notes = append(notes, catalog.Note{Code: catalog.ResourceUnread, Args: map[string]string{"resource": g.Resource, "why": g.Err.Error()}})
	}
	return notes
}

// storePart streams what write produces into a backup.
func storePart(ctx context.Context, b *vault.Backup, name string, write func(io.Writer) error) error {
	pr, pw := io.Pipe()
	written := make(chan error, 1)
	go func() {
		w := bufio.NewWriterSize(pw, 256<<10)
		err := write(w)
		if err == nil {
			err = w.Flush()
		}
		_ = pw.CloseWithError(err) // nil is io.EOF
		written <- err
	}()
	_, err := b.Part(ctx, name, pr)
	_ = pr.CloseWithError(err)
	return cmp.Or(<-written, err)
}
