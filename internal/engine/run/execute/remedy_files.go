package execute

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/install"
	"github.com/salvor-project/salvor/internal/repair/remedy"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// replacement is both versions of one file.
type replacement struct{ From, To setup.Item }

type editFiles struct{ action.EditFiles }

// staged is the file that has all replacements, from before the first of them is made.
func (a editFiles) staged() string { return filepath.Join(a.Aside, ".edits") }

// pending returns the files that are still to be written.
func (a editFiles) pending() (files []setup.Item, err error) {
	var all []replacement
	b, err := os.ReadFile(a.staged())
	if err == nil {
		err = json.Unmarshal(b, &all)
	}
	for _, r := range all {
		if a.Back {
			r.From, r.To = r.To, r.From
		}
		switch (setup.Host{}).File(r.To.Name).Digest() {
		case r.To.Digest():
		case r.From.Digest():
			files = append(files, r.To)
		default:
			return nil, i18n.Errorf("something else has changed %s since; the version from before the repair is in %s", r.To.Name, a.Aside)
		}
	}
	return files, err
}

func (a editFiles) done(context.Context, Env) (action.State, any, error) {
	files, err := a.pending()
	if errors.Is(err, fs.ErrNotExist) {
		return stateOf(a.Back), nil, nil
	}
	return stateOf(len(files) == 0 && err == nil), nil, err
}

func (a editFiles) do(ctx context.Context, env Env, _ Progress) (any, error) {
	aside := a.Aside + ".undone"
	if !a.Back {
		aside = a.Aside
		if err := env.checkMembersHaveData(); err != nil {
			return nil, err
		}
		if err := a.stage(ctx, env); err != nil {
			return nil, err
		}
	}
	files, err := a.pending()
	if err := cmp.Or(err, env.checkStartWith(ctx, files)); err != nil {
		return nil, err
	}
	for _, f := range env.inWritingOrder(ctx, files) {
		if err := install.SetVersion(f, aside); err != nil {
			return nil, i18n.Errorf("write %s: %w", f.Name, err)
		}
	}
	return nil, nil
}

// stage derives the new files and stores them, unless an earlier attempt has.
func (a editFiles) stage(ctx context.Context, env Env) error {
	if found, err := exists(a.staged()); found || err != nil {
		return err
	}
	host := setup.Host{Config: env.Config, Name: env.Host}
	current, files := remedy.Propose(ctx, host, a.Trouble)
	same := func(x, y cluster.FileEdit) bool {
		return x.Change.Name == y.Change.Name && x.Before == y.Before && x.After == y.After
	}
	if !slices.EqualFunc(current.Edits, a.Edits, same) {
		return i18n.Errorf("the host's files have changed since the plan was made, so none was written; run `salvor recover` again")
	}
	var all []replacement
	for _, f := range files {
		all = append(all, replacement{host.File(f.Name), f})
	}
	b, err := json.Marshal(all)
	if err := cmp.Or(err, durable.MakeDir(a.Aside)); err != nil {
		return err
	}
	return durable.WriteFile(a.staged(), b, 0o600)
}

// checkMembersHaveData refuses to go on if a member of this host would start as a new, empty one.
func (env Env) checkMembersHaveData() error {
	for _, m := range env.Config.Members {
		if m.Host != env.Host {
			continue
		}
		segments, _ := fs.Glob(os.DirFS(m.WAL()), "*.wal")
		if hasDB, _ := exists(m.DB()); !hasDB || len(segments) == 0 {
			return i18n.Errorf("the data of %s is no longer in %s; run `salvor recover` again", m.Name, m.DataDir)
		}
	}
	return nil
}
