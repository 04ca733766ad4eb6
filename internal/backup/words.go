package backup

import (
	"errors"
	"fmt"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/policy"
)

// noteArgs are the arguments of a note's sentence, in their order.
func noteArgs(code string) []string {
	switch code {
	case bundle.MissingHost:
		return []string{"host", "why"}
	case bundle.MissingFile, bundle.MissingTooLarge, bundle.BadEncryption:
		return []string{"host", "path", "why"}
	case bundle.MissingCA, bundle.WrongPair:
		return []string{"path", "what"}
	case bundle.WrongCA:
		return []string{"where"}
	case bundle.MissingEncryption, bundle.WrongEncryption:
		return []string{"provider", "key", "object"}
	case bundle.OutsideKMS:
		return []string{"key"}
	case bundle.DataUnread, ProofFetch, ProofRestore:
		return []string{"why"}
	case OtherCluster:
		return []string{"is", "was"}
	case ProofDamage:
		return []string{"rung", "what"}
	case ProofBundle:
		return []string{"what"}
	case ProofCluster, ProofRevision:
		return []string{"manifest", "data"}
	case ProofContent:
		return []string{"revision", "keys", "hash"}
	}
	return policyArgs(policy.Code(code))
}

func policyArgs(code policy.Code) []string {
	switch code {
	case policy.KeepHeld:
		return []string{"who", "why"}
	case policy.KeepLocked:
		return []string{"until"}
	case policy.KeepLastProven:
		return []string{"when"}
	case policy.KeepUnproven:
		return []string{"proven"}
	case policy.KeepTier:
		return []string{"tier"}
	case policy.DropOld:
		return []string{"age"}
	case policy.DropThinned:
		return []string{"tier", "every"}
	case policy.LackCopies, policy.LackMedia, policy.LackOffsite, policy.LackOffline, policy.LackImmutable:
		return []string{"have", "want"}
	case policy.LackFresh, policy.LackProofFresh, policy.LackOfflineAge:
		return []string{"backup", "age", "limit"}
	case policy.LackTarget:
		return []string{"target"}
	case policy.LackClock, policy.LackProof:
		return []string{"backup"}
	}
	return nil
}

// NoteText is a note's sentence.
func NoteText(n catalog.Note) i18n.Text {
	var list []any
	for _, name := range noteArgs(n.Code) {
		list = append(list, n.Args[name])
	}
	if policy.Code(n.Code) == policy.LackTarget {
		why := ""
		if n.Args["why"] != "" {
			why = ": " + strings.TrimSuffix(n.Args["why"], ".")
		}
		if n.Args["unprepared"] != "" {
			return i18n.New("vault.target-unprepared", n.Args["target"], ": "+vault.ErrUnprepared.Error())
		}
		list = append(list, why)
	}
	return i18n.New("vault."+n.Code, list...)
}

// ProblemText is the sentence about something that is wrong in a vault.
func ProblemText(p vault.Problem) i18n.Text {
	why := ""
	switch p.Code {
	case vault.Leftover, vault.Orphan, vault.KeysFromVault, vault.ManifestDiffers, vault.PartMissing:
		// The sentence says it all.
	default:
		why = ": " + strings.TrimSuffix(p.Err.Error(), ".")
	}
	if p.Code == vault.DocumentBad {
		why = ": " + p.Object + why
	}
	switch {
	case p.Code == vault.ManifestForged && errors.Is(p.Err, catalog.ErrKey):
		return i18n.New("vault.manifest-stranger", p.Target, p.Backup, why)
	case p.Code == vault.TargetDown && errors.Is(p.Err, vault.ErrUnprepared):
		return i18n.New("vault.target-unprepared", p.Target, ": "+vault.ErrUnprepared.Error())
	case p.Code == vault.TargetDown:
		return i18n.New("vault."+string(p.Code), p.Target, why)
	}
	return i18n.New("vault."+string(p.Code), p.Target, p.Backup, why)
}

// Sources names the targets that gave something, and those that were wrong.
func Sources(all []vault.Fetched) string {
	text := ""
	for _, t := range all {
		if t.Bytes == 0 && len(t.Bad) == 0 {
			continue
		}
		if text != "" {
			text += ", "
		}
		text += fmt.Sprintf("%s (%s)", t.Target, i18n.Size(t.Bytes))
		if len(t.Bad) > 0 {
			text = text[:len(text)-1] + fmt.Sprintf("; %d wrong answers)", len(t.Bad))
		}
	}
	return text
}
