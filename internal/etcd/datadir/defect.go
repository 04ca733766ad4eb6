package datadir

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// defect is an error that reports damage at a byte offset of a db. The offset is -1 if the damage
// has no particular location.
type defect struct {
	offset int64
	what   i18n.Text
}

func newDefect(offset int64, format string, args ...any) *defect {
	return &defect{offset: offset, what: i18n.Textf(format, args...)}
}

func (d *defect) Error() string { return d.Text().String() }

func (d *defect) Text() i18n.Text { return i18n.Textf("at byte %d: %s", d.offset, d.what) }

// damage returns d as damage of the db at path.
func (d *defect) damage(path string) cluster.Damage {
	return newDamage(cluster.DamageDB, path, d.offset, d.what)
}

// defectsToDamage returns defects as damage of the db at path, without duplicates.
func defectsToDamage(path string, defects []*defect) []cluster.Damage {
	var damage []cluster.Damage
	seen := map[string]bool{}
	for _, d := range defects {
		if key := d.Error(); !seen[key] {
			seen[key] = true
			damage = append(damage, d.damage(path))
		}
	}
	return damage
}

func newDamage(kind cluster.DamageKind, file string, offset int64, what i18n.Text) cluster.Damage {
	return cluster.Damage{Kind: kind, File: file, Offset: offset, What: what.String(), WhatText: what}
}

// describeDamage formats a list of damage as one message.
func describeDamage(list []cluster.Damage) i18n.Text {
	if len(list) == 0 {
		return i18n.Textf("its db or WAL is unreadable, or has unexpected IDs")
	}
	texts := make([]i18n.Text, len(list))
	for i, d := range list {
		texts[i] = i18n.Textf("%s at byte %d: %s", d.File, d.Offset, d.WhatText)
	}
	return i18n.Join(texts, "; ")
}

func defectCount(n int) i18n.Text { return i18n.Plural(n, "%d defect", "%d defects") }
