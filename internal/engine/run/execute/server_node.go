package execute

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

type keepNode struct{ action.KeepNode }

// done always returns No, because do changes nothing the second time.
func (keepNode) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

func (a keepNode) do(ctx context.Context, env Env, _ Progress) (any, error) {
	c, err := env.api()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	ref, saved := edit.Ref{Resource: "nodes", Name: a.Node}, a.savedCopy(env)
	return note{"not being deleted"}, retry(ctx, editTimeout, func(ctx context.Context) error {
		node, found, err := c.Object(ctx, ref.Path())
		if err != nil || found && edit.Get(node, "metadata", "deletionTimestamp") == nil {
			return err
		}
		if found {
			if err := saveAndFinishDeletion(ctx, c, ref, node, saved); err != nil {
				return err
			}
		}
		return createSavedNode(ctx, c, ref, saved)
	})
}

// savedCopy returns the file from which an interrupted step can still create the Node.
func (a keepNode) savedCopy(env Env) string {
	return filepath.Join(env.CaseDir, "private", "node-"+filepath.Base(a.Node)+".json")
}

func saveAndFinishDeletion(ctx context.Context, c *client.Client, ref edit.Ref, node edit.Object, file string) error {
	kept := edit.WithoutServerFields(node)
	kept["status"] = node["status"] // a Node is created with its status, so it stays ready
	// Admission comes before the name is checked, so a conflict shows that the copy will be accepted.
	if _, _, err := c.Create(ctx, ref.Collection(), kept, client.WriteOptions{Manager: "salvor", Dry: true}); err != nil && !client.HasStatus(err, http.StatusConflict) {
		return err
	}
	text, err := json.Marshal(kept)
	if err := cmp.Or(err, durable.MakeDir(filepath.Dir(file))); err != nil {
		return err
	}
	if err := durable.WriteFile(file, text, 0o600); err != nil {
		return err
	}
	edit.Edit{Fields: []edit.Field{{Path: []string{"metadata", "finalizers"}, Forced: true}}}.Apply(node)
	_, _, err = c.Replace(ctx, ref.Path(), node, client.WriteOptions{Manager: "salvor"})
	return err
}

func createSavedNode(ctx context.Context, c *client.Client, ref edit.Ref, file string) error {
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the deletion finished first; the verification shows whether a member is missing
	}
	var node edit.Object
	if err := cmp.Or(err, json.Unmarshal(text, &node)); err != nil {
		return err
	}
	if _, _, err := c.Create(ctx, ref.Collection(), node, client.WriteOptions{Manager: "salvor"}); err != nil {
		return i18n.Errorf("create Node %s from %s: %w", ref.Name, file, err)
	}
	return nil
}

// deletedServers returns the wanted nodes that have an embedded member and are being deleted.
func deletedServers(cfg cluster.Config, list []client.Node, wanted []string) (names []string) {
	for _, m := range cfg.Members {
		n, _ := cfg.Node(m.Host)
		deleting := slices.ContainsFunc(list, func(x client.Node) bool { return x.Deleting && x.Name == n.NodeName() })
		if m.Embedded() && deleting && slices.Contains(wanted, n.NodeName()) {
			names = append(names, n.NodeName())
		}
	}
	return names
}
