package backup

import (
	"errors"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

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
		return i18n.New("vault.manifest-stranger",
			"%s, backup %s: the manifest is not trusted%s. If one of your hosts signs with that key, add it to vault.trusted, or pass it with --trust.",
			p.Target, p.Backup, why)
	case p.Code == vault.TargetDown && errors.Is(p.Err, vault.ErrUnprepared):
		return targetUnprepared(p.Target)
	}
	switch p.Code {
	case vault.TargetDown:
		return targetDown(p.Target, why)
	case vault.ManifestDamaged:
		return i18n.New("vault.manifest-damaged", "%s, backup %s: the manifest is damaged%s.", p.Target, p.Backup, why)
	case vault.ManifestForged:
		return i18n.New("vault.manifest-forged",
			"%s, backup %s: the manifest was modified or signed by an unknown key%s.", p.Target, p.Backup, why)
	case vault.ManifestMisplaced:
		return i18n.New("vault.manifest-misplaced", "%s, backup %s: the manifest belongs to another backup%s.", p.Target, p.Backup, why)
	case vault.ManifestDiffers:
		return i18n.New("vault.manifest-differs", "%s, backup %s: two validly signed manifests differ%s.", p.Target, p.Backup, why)
	case vault.PartMissing:
		return i18n.New("vault.part-missing", "%s, backup %s: a part is missing%s.", p.Target, p.Backup, why)
	case vault.PartSize:
		return i18n.New("vault.part-size", "%s, backup %s: a part has the wrong size%s.", p.Target, p.Backup, why)
	case vault.CopyLost:
		return i18n.New("vault.copy-lost",
			"%s, backup %s: a copy that was verified on this target has disappeared%s.", p.Target, p.Backup, why)
	case vault.DocumentBad:
		return i18n.New("vault.document-bad",
			"%s, backup %s: a proof, hold or receipt is not trusted%s. `salvor vault complete` rewrites it if another target has it; otherwise inspect it and remove it manually.",
			p.Target, p.Backup, why)
	case vault.Orphan:
		return i18n.New("vault.orphan", "%s, backup %s: parts without a manifest, which Salvor leaves untouched%s.", p.Target, p.Backup, why)
	case vault.Leftover:
		return i18n.New("vault.leftover", "%s, backup %s: an upload or prune is in progress or was interrupted%s.", p.Target, p.Backup, why)
	case vault.KeysFromVault:
		return i18n.New("vault.keys-from-vault",
			"Neither vault.trusted nor the recovery key names a verification key, so anyone who can write to the vault could have made these backups. Pass --trust with the key on your recovery sheet or in salvor.yaml.",
			p.Target, p.Backup, why)
	}
	return i18n.Textf("%s: %s%s", p.Target, p.Code, why)
}

func targetDown(target string, why i18n.Text) i18n.Text {
	return i18n.New("vault.target-down", "Target %s does not respond%s.", target, why)
}

func targetUnprepared(target string) i18n.Text {
	return i18n.New("vault.target-unprepared", "Target %s does not belong to this vault%s.", target, causeSuffix(vault.ErrUnprepared))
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
