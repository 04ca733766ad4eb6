package opener

import (
	"context"
	"errors"
	"io/fs"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// DamageError reports an input that fails its own checksum, or that of its archive.
type DamageError struct {
	Name string    `json:"name"`
	Why  i18n.Text `json:"why"`
}

func (e *DamageError) Error() string { return e.Text().String() }

// Text returns the translatable message.
func (e *DamageError) Text() i18n.Text { return i18n.Textf("%s is damaged: %s", e.Name, e.Why) }

// Damage returns the error as the damage of a file.
func (e *DamageError) Damage() cluster.Damage {
	return cluster.NewDamage(cluster.DamageDB, e.Name, -1, e.Why)
}

// Refusal returns the error of a command that would write the damaged data.
func (e *DamageError) Refusal() error {
	return i18n.WithHint(e, "use another copy; if there is none, --skip-hash-check uses this one, and the result is unproven")
}

// Unproven returns the warning for a result that has data from the damaged input.
func (e *DamageError) Unproven() i18n.Text {
	return i18n.Textf("%s, so any value from it may be wrong", e.Text())
}

// Verify returns nil unless a checksum shows that the input is damaged. It reads the whole file if that has
// a checksum, but only at the first call. A copied db has none, and neither has a data dir.
func (in *Input) Verify(ctx context.Context) (*DamageError, error) {
	if in.trailer == "" {
		trailer, err := datadir.VerifyTrailer(ctx, in.DB)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a data dir can be read without its db
			return nil, in.Explain(err)
		}
		in.trailer = trailer
	}
	// A snapshot's own checksum proves it even if a later part of its archive is damaged.
	proven := in.trailer == cluster.TrailerGood && !in.partial && !in.IsDataDir()
	switch {
	case in.ArchiveDamage != nil && !proven:
		return &DamageError{in.Name, i18n.ErrorText(in.ArchiveDamage)}, nil
	case in.trailer == cluster.TrailerWrong:
		return &DamageError{in.Name, i18n.Textf("it does not match its sha256 checksum")}, nil
	}
	return nil, nil
}

// Accept verifies the input before its data is used. If it is damaged, Accept fails unless allowDamage is
// set. In that case it warns, and returns the warning, which belongs in any result.
func (in *Input) Accept(ctx context.Context, allowDamage bool) (unproven i18n.Text, err error) {
	damage, err := in.Verify(ctx)
	if damage == nil {
		return i18n.Text{}, err
	}
	return damage.Accept(allowDamage, in.options.Remark)
}

// Accept is Input.Accept for damage that has been found already. remark may be nil.
func (e *DamageError) Accept(allowDamage bool, remark func(i18n.Text)) (unproven i18n.Text, err error) {
	if !allowDamage {
		return i18n.Text{}, e.Refusal()
	}
	Options{Remark: remark}.remark("warning: %s", e.Unproven())
	return e.Unproven(), nil
}
