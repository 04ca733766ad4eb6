package backup

import (
	"errors"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

func noteArgNames(code string) []string {
	switch code {
	case bundle.MissingHost:
		return []string{"host", "why"}
	case bundle.MissingFile, bundle.MissingTooLarge, bundle.BadEncryption:
		return []string{"host", "path", "why"}
	case bundle.MissingCA, bundle.WrongPair:
		return []string{"path", "what"}
	case bundle.MissingToken:
		return []string{"id"}
	case bundle.WrongCA:
		return []string{"where"}
	case bundle.MissingEncryption, bundle.WrongEncryption:
		return []string{"provider", "key", "object"}
	case bundle.OutsideKMS:
		return []string{"key"}
	case bundle.DataUnread, ProofFetch, ProofRestore:
		return []string{"why"}
	case catalog.OtherCluster:
		return []string{"is", "was"}
	case ProofDamage:
		return []string{"rung", "what"}
	case ProofBundle:
		return []string{"what"}
	case ProofCluster, ProofRevision:
		return []string{"manifest", "data"}
	case catalog.ResourceUnread:
		return []string{"resource", "why"}
	case ProofDecoded:
		return []string{"objects"}
	case ProofServed:
		return []string{"objects", "version"}
	case ProofUnserved:
		return []string{"resources"}
	case ProofContent:
		return []string{"revision", "keys", "hash"}
	}
	return retentionArgNames(retention.Code(code))
}

func retentionArgNames(code retention.Code) []string {
	switch code {
	case retention.KeepHeld:
		return []string{"who", "why"}
	case retention.KeepLocked:
		return []string{"until"}
	case retention.KeepLastProven:
		return []string{"when"}
	case retention.KeepUnproven:
		return []string{"proven"}
	case retention.KeepLastWith:
		return []string{"resource"}
	case retention.KeepTier:
		return []string{"tier"}
	case retention.DropOld:
		return []string{"age"}
	case retention.DropThinned:
		return []string{"tier", "every"}
	case retention.LackCopies, retention.LackMedia, retention.LackOffsite, retention.LackOffline, retention.LackImmutable:
		return []string{"have", "want"}
	case retention.LackFresh, retention.LackProofFresh, retention.LackOfflineAge:
		return []string{"backup", "age", "limit"}
	case retention.LackTarget:
		return []string{"target"}
	case retention.LackClock, retention.LackProof:
		return []string{"backup"}
	}
	return nil
}

// NoteText returns the message for a note.
func NoteText(n catalog.Note) i18n.Text {
	var list []any
	for _, name := range noteArgNames(n.Code) {
		list = append(list, n.Args[name])
	}
	if retention.Code(n.Code) == retention.LackTarget {
		why := ""
		if n.Args["why"] != "" {
			why = ": " + strings.TrimSuffix(n.Args["why"], ".")
		}
		if n.Args["unprepared"] != "" {
			return i18n.New("vault.target-unprepared", n.Args["target"], causeSuffix(vault.ErrUnprepared))
		}
		list = append(list, why)
	}
	return i18n.New("vault."+n.Code, list...)
}

// causeSuffix returns ": " and the message of err, to be placed before a sentence's final period.
func causeSuffix(err error) i18n.Text {
	if trimmed, ok := strings.CutSuffix(err.Error(), "."); ok {
		return i18n.Textf(": %s", trimmed)
	}
	return i18n.Textf(": %s", err)
}

// ProblemText returns the message for a problem in a vault.
func ProblemText(p vault.Problem) i18n.Text {
	var why i18n.Text
	switch p.Code {
	case vault.Leftover, vault.Orphan, vault.KeysFromVault, vault.ManifestDiffers, vault.PartMissing:
		// The message needs no cause.
	default:
		why = causeSuffix(p.Err)
	}
	if p.Code == vault.DocumentBad {
		why = i18n.Textf(": %s%s", p.Object, why)
	}
	switch {
	case p.Code == vault.ManifestForged && errors.Is(p.Err, catalog.ErrKey):
		return i18n.New("vault.manifest-stranger", p.Target, p.Backup, why)
	case p.Code == vault.TargetDown && errors.Is(p.Err, vault.ErrUnprepared):
		return i18n.New("vault.target-unprepared", p.Target, causeSuffix(vault.ErrUnprepared))
	case p.Code == vault.TargetDown:
		return i18n.New("vault."+string(p.Code), p.Target, why)
	}
	return i18n.New("vault."+string(p.Code), p.Target, p.Backup, why)
}

// DescribeSources lists the targets that data was fetched from, and how many bad responses each sent.
func DescribeSources(all []vault.Fetched) i18n.Text {
	var parts []i18n.Text
	for _, t := range all {
		switch {
		case len(t.Bad) > 0:
			parts = append(parts, i18n.Textf("%s (%s; %s)", t.Target, i18n.Size(t.Bytes), i18n.Plural(len(t.Bad), "%d bad response", "%d bad responses")))
		case t.Bytes != 0:
			parts = append(parts, i18n.Textf("%s (%s)", t.Target, i18n.Size(t.Bytes)))
		}
	}
	return i18n.Join(parts, ", ")
}
