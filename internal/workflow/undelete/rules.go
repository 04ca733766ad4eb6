package undelete

import (
	"cmp"
	"context"
	"iter"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/repair/rewrite"
)

// names returns the names of the pool's objects after the given rules.
func (p Pool) names(rules rewrite.Rules) iter.Seq[worklist.Ref] {
	return func(yield func(worklist.Ref) bool) {
		for _, e := range p.entries {
			if !yield(rules.Target(e.Ref)) {
				return
			}
		}
	}
}

// checkRules rejects a rule that matches nothing.
func (c *choice) checkRules() error {
	w := c.wanted
	return usage(cmp.Or(w.Rules.CheckExclusions(c.pool.names(rewrite.Rules{})), w.Release.Check(c.pool.names(w.Rules)), w.Rules.CheckUsed(c.effects)))
}

// checkStorageClasses rejects a mapping to a class that the target will not have.
func (c *choice) checkStorageClasses(ctx context.Context, fleet *rpc.Fleet, h *rpc.Host) error {
	for _, name := range c.wanted.Rules.StorageClasses() {
		class := worklist.Ref{Group: "storage.k8s.io", Version: "v1", Resource: "storageclasses", Kind: "StorageClass", Name: name}
		_, now, err := lookUp(ctx, fleet, h, class)
		if err != nil {
			return err
		}
		if now == Gone && !c.has(class.ID()) {
			return usage(i18n.Errorf("--map-storage-class: the target has no StorageClass %s: list its classes with kubectl get storageclass", name))
		}
	}
	return nil
}

// checkPatched rejects the whole restore if the API server finds a patched object invalid.
func (c *choice) checkPatched(all []recreate.Tried) error {
	for _, t := range all {
		if t.Invalid != "" && c.patched[t.ID()] {
			return usage(i18n.Errorf("--patch-file: the patched %s is invalid: %s", t.Ref, t.Invalid))
		}
	}
	return nil
}
