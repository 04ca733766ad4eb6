package command

import (
	"context"
	"errors"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/etcd/opener"
)

// salvageInput is a data dir or a snapshot file.
type salvageInput struct {
	*opener.Input
	blank bool // its db was never written to
	facts cluster.DataDir
	// damage is set if it fails a checksum.
	damage *opener.DamageError
}

// salvageInputs holds all that the command line names, and describes the damage in it.
type salvageInputs struct {
	all      []*salvageInput
	findings []i18n.Text
	opened   []*opener.Input
}

// openSalvageInputs opens and inspects each source. The caller must close the result, also after an error.
func openSalvageInputs(ctx context.Context, sess *session.Session, names []string, o salvageOptions) (*salvageInputs, error) {
	inputs, source := &salvageInputs{}, sourceIn(o.wal, "")
	source.Options.AllDataDirs, source.Options.ForRecovery = true, true
	for _, name := range names {
		in, err := openInput(ctx, sess, name, source)
		if damage, ok := errors.AsType[*opener.DamageError](err); ok && len(names) > 1 {
			inputs.findings = append(inputs.findings, damage.Text())
			continue
		}
		if err != nil {
			return inputs, err
		}
		inputs.opened = append(inputs.opened, in)
		if in.Undecided != nil {
			return inputs, in.Undecided
		}
		for _, in := range append([]*opener.Input{in}, in.OtherDataDirs...) {
			if err := inputs.add(ctx, &salvageInput{Input: in}); err != nil {
				return inputs, in.Explain(err)
			}
		}
	}
	return inputs, nil
}

func (inputs *salvageInputs) close() {
	for _, in := range inputs.opened {
		in.Close()
	}
}

func (inputs *salvageInputs) add(ctx context.Context, in *salvageInput) (err error) {
	if in.damage, err = in.Verify(ctx); err != nil {
		return err
	}
	if in.damage != nil {
		inputs.findings = append(inputs.findings, in.damage.Text())
	}
	db, dbErr := datadir.ReadMetadata(ctx, in.DB)
	if !in.IsDataDir() {
		// A snapshot's term is left out, because the cluster may have been restored since, and a restore
		// starts again at term 1.
		db.Term = 0
		in.facts.DB = cluster.From(db, dbErr)
	} else if in.facts, err = datadir.InspectCopy(ctx, in.Dir, in.WAL, false); err != nil {
		return err
	}
	in.facts.Path = in.Name
	if in.blank = dbErr == nil && db.Blank() && in.facts.Received == ""; in.blank {
		inputs.findings = append(inputs.findings, i18n.Textf("the db of %s is blank", in.Name))
	}
	for _, x := range in.RenameDamage(in.facts.Damage) {
		inputs.findings = append(inputs.findings, i18n.Textf("%s: %s at byte %d: %s", x.File, x.Kind, x.Offset, x.Explain()))
	}
	inputs.all = append(inputs.all, in)
	return nil
}

// pairing is the db of one input with the WAL of the same or another input.
type pairing struct {
	db, wal *salvageInput
	source  cluster.MemberFiles
}

// pairings combines every db with every WAL, unless both are empty, and sorts the best first. Those with an
// input that fails its checksum come last, and only if withDamaged is set.
func (inputs *salvageInputs) pairings(ui *console.UI, withDamaged bool) []pairing {
	var intact, damaged []pairing
	for _, wal := range inputs.all {
		for _, db := range inputs.all {
			switch p := newPairing(db, wal); {
			case db.blank && wal.facts.Log.Value.LastIndex == 0:
			case p.source.Unproven == "":
				intact = append(intact, p)
			case withDamaged:
				damaged = append(damaged, p)
			}
		}
	}
	if p, reverted := cluster.RankReplays(intact, pairing.replay); reverted { // sorts them
		ui.Noticef("%s: %v", p.wal.Name, cluster.ErrReverted)
	}
	cluster.RankReplays(damaged, pairing.replay)
	return slices.Concat(intact, damaged)
}

func newPairing(db, wal *salvageInput) pairing {
	p := pairing{db: db, wal: wal, source: cluster.MemberFiles{DB: db.DB}}
	if wal.HasWAL() { // otherwise the db is salvaged alone
		p.source.WALDir = wal.WAL
	}
	p.source.Unproven = p.unproven().String()
	return p
}

func (p pairing) replay() cluster.Replay {
	return cluster.Replay{DB: p.db.facts, WAL: p.wal.facts, SameDataDir: p.db == p.wal}
}

// unproven returns the warning for a pairing with a damaged input, or the zero Text.
func (p pairing) unproven() i18n.Text {
	switch {
	case p.db.damage != nil:
		return p.db.damage.Unproven()
	case p.wal.damage != nil && p.wal.ArchiveDamage != nil && p.source.WALDir != "": // the db's checksum says nothing about the WAL
		return p.wal.damage.Unproven()
	}
	return i18n.Text{}
}

func (p pairing) dbName() string          { return p.db.Rename(p.source.DB) }
func (p pairing) walName() string         { return p.wal.Rename(p.source.WALDir) }
func (p pairing) explain(err error) error { return p.db.Explain(p.wal.Explain(err)) }
