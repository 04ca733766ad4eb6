package undelete

import (
	"cmp"
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/repair/rewrite"
)

// role is why an entry of a pool is in a selection.
type role uint8

const (
	unselected role = iota
	leftOut
	requested
	dependency
)

// choice accumulates the selected objects and their dependencies.
type choice struct {
	pool   Pool
	wanted Wanted
	// index and records locate entries in the pool. roles has an element for each entry.
	index   map[worklist.Need]int
	records map[recreate.Release][]int
	roles   []role
	// queue holds the entries that are needed, but have not been read yet.
	queue []int
	// definitions holds the names of the requested CRDs, and namespaces those with a selected object.
	definitions, namespaces map[string]bool
	// releases holds the Helm releases with a requested record.
	releases map[recreate.Release]bool
	// calicoKinds holds the pool's kinds in recreate.CalicoStorage.
	calicoKinds map[string]bool

	// The fields above use the objects' names in the source, and those below their names in the target.

	named, excluded, patched map[worklist.Need]bool
	held                     map[worklist.Need]recreate.Hazard
	// snapshots has the newest selected snapshot of each PVC.
	snapshots map[worklist.Need]snapshot
	effects   []rewrite.Effect
	selected  []recreate.Selected
	skipped   []recreate.Tried
}

func newChoice(p Pool, w Wanted) *choice {
	c := &choice{pool: p, wanted: w, index: make(map[worklist.Need]int, len(p.entries)), records: map[recreate.Release][]int{},
		roles: make([]role, len(p.entries)), named: map[worklist.Need]bool{}, definitions: map[string]bool{}, namespaces: map[string]bool{},
		releases: map[recreate.Release]bool{}, calicoKinds: map[string]bool{}, excluded: map[worklist.Need]bool{}, patched: map[worklist.Need]bool{},
		held: map[worklist.Need]recreate.Hazard{}, snapshots: map[worklist.Need]snapshot{}}
	for i, e := range p.entries {
		c.index[e.ID()] = i
		if e.Group == recreate.CalicoStorage {
			c.calicoKinds[e.Kind] = true
		}
		if release, isRecord := recreate.RecordOf(e.Ref); isRecord {
			c.records[release] = append(c.records[release], i)
		}
	}
	return c
}

// has reports whether an object is selected.
func (c *choice) has(n worklist.Need) bool {
	i, found := c.index[n]
	return found && c.roles[i] >= requested
}

func (c *choice) need(n worklist.Need) {
	if i, found := c.index[n]; found && c.roles[i] == unselected {
		c.queue = append(c.queue, i)
	}
}

// take selects an entry and queues its dependencies, or records why it is skipped.
func (c *choice) take(i int, d Decoded, as role) error {
	if c.roles[i] != unselected {
		return nil
	}
	o, target := d.Object, c.wanted.Rules.Target(d.Ref)
	c.roles[i], o.Named = leftOut, c.named[target.ID()]
	if why := c.skipReason(o); why != "" {
		if why == recreate.WhyExcluded {
			c.excluded[target.ID()] = true
		}
		if as == requested || why == recreate.WhyExcluded {
			c.skipped = append(c.skipped, recreate.Tried{Ref: target, Why: why})
		}
		return nil
	}
	if isImplied := as == dependency || c.wanted.All; isImplied && c.hasLostData(o) {
		return nil // its PVC or VolumeSnapshot reports that
	}
	c.roles[i], c.namespaces[o.Namespace] = as, true
	if err := c.addSelected(o); err != nil {
		return err
	}
	if release, isManaged := recreate.ReleaseOf(o); isManaged {
		c.queue = append(c.queue, c.records[release]...)
		delete(c.records, release)
	}
	if as == requested {
		c.includeContents(o)
	}
	return nil
}

// addSelected applies the rules to an object, and queues what the result refers to.
func (c *choice) addSelected(original recreate.Object) error {
	rules := c.wanted.Rules
	o, effect, err := rules.Apply(original)
	if err = cmp.Or(err, rules.CheckCollision(original.Ref)); err != nil {
		return usage(err)
	}
	if len(effect.Rules) > 0 {
		c.effects, c.patched[o.ID()] = append(c.effects, effect), effect.Patched
	}
	c.noteHazard(o)
	c.selected = append(c.selected, recreate.Select(o))
	for _, r := range recreate.Needs(o) {
		c.need(rules.Source(r.Need))
	}
	return nil
}

// hasLostData reports whether a volume that is missing has taken its disk with it. That needs a deletion:
// its absence from another cluster shows nothing.
func (c *choice) hasLostData(o recreate.Object) bool {
	wasDeleted := c.pool.onlyDeleted || !c.wanted.Mode.Relocates() || c.wanted.Relation == SameCluster
	return wasDeleted && o.Body != nil && !recreate.SurvivesDeletion(o)
}

// includeContents extends the selection to the objects of a requested Helm release record or CRD.
func (c *choice) includeContents(o recreate.Object) {
	if release, isRecord := recreate.RecordOf(o.Ref); isRecord {
		c.releases[release] = true
	}
	for _, n := range recreate.Installed(o) {
		c.need(n)
	}
	if o.IsDefinition() {
		c.definitions[o.Name] = true
	}
}

func (c *choice) skipReason(o recreate.Object) recreate.Why {
	if c.wanted.Rules.Excludes(o) {
		return recreate.WhyExcluded
	}
	if c.wanted.All && recreate.IsBootstrapped(o.Body) { // the target has its own, for its release
		return recreate.WhyAutomatic
	}
	selectsBoth := len(c.wanted.Names) == 0 && c.wanted.Labels == ""
	if o.Group == recreate.CalicoAPI && c.calicoKinds[o.Kind] && selectsBoth {
		return recreate.WhyAutomatic
	}
	why := recreate.SkipReason(o, c.wanted.WithChildren)
	if why == "" && c.wanted.Mode.Relocates() && !o.Named && recreate.DescribesCluster(o) {
		return recreate.WhyTarget
	}
	return why
}

// addDependencies adds what the selected objects need, if the pool has it. The dry run later skips the
// objects that still exist.
func (c *choice) addDependencies(ctx context.Context) error {
	inScope := c.wanted.Scope()
	for i, e := range c.pool.entries {
		if c.definitions[e.Definition().Name] && inScope(e.Ref) { // deleting a CRD deletes its objects
			c.queue = append(c.queue, i)
		}
	}
	if err := c.drain(ctx); err != nil {
		return err
	}
	for i, e := range c.pool.entries {
		mayBelong := c.namespaces[e.Namespace] && slices.Contains([]string{"Secret", "ConfigMap", "PersistentVolumeClaim", "EndpointSlice"}, e.Kind)
		if c.roles[i] != unselected || !mayBelong && !e.IsClusterBinding() {
			continue
		}
		o, err := c.pool.get(ctx, e)
		if err == nil && c.belongs(o) {
			err = c.take(i, o, dependency)
		}
		if err != nil {
			return err
		}
	}
	return c.drain(ctx)
}

func (c *choice) drain(ctx context.Context) error {
	for ; len(c.queue) > 0; c.queue = c.queue[1:] {
		if i := c.queue[0]; c.roles[i] == unselected {
			o, err := c.pool.get(ctx, c.pool.entries[i])
			if err != nil {
				return err
			}
			// Anyone who can write to a namespace can refer to a binding, which must not restore revoked rights.
			if release, _ := recreate.ReleaseOf(o.Object); !o.IsBinding() || c.releases[release] {
				if err := c.take(i, o, dependency); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// belongs reports whether the selection needs an object that nothing in it refers to: the permissions of
// a whole namespace, a Service's hand-written endpoints, or data that was deleted along with its owner.
func (c *choice) belongs(o Decoded) bool {
	if o.IsClusterBinding() {
		return c.wanted.AllIn != "" && c.wanted.Labels == "" && recreate.GrantsOnlyTo(o.Object, c.wanted.namespaces()...)
	}
	service := worklist.Need{Kind: "Service", Namespace: o.Namespace, Name: o.Labels()["kubernetes.io/service-name"]}
	return c.has(service) || slices.ContainsFunc(recreate.Owners(o.Object), c.has)
}
