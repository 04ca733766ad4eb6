package datadir

import (
	"errors"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// defectsToDamage returns defects as damage of the db at path, without duplicates.
func defectsToDamage(path string, defects []*bolt.Defect) []cluster.Damage {
	var damage []cluster.Damage
	seen := map[string]bool{}
	for _, d := range defects {
		if key := d.Error(); !seen[key] {
			seen[key] = true
			damage = append(damage, cluster.NewDamage(cluster.DamageDB, path, d.Offset, d.What))
		}
	}
	return damage
}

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

// damage returns all defects as damage, including metadataErr if that is a defect.
func (c checkResult) damage(path string, metadataErr error) []cluster.Damage {
	var d *bolt.Defect
	if errors.As(metadataErr, &d) {
		c.pageDefects = append(c.pageDefects, d)
	}
	return append(defectsToDamage(path, c.dataDefects()), c.freeListDamage(path)...)
}

func (c checkResult) freeListDamage(path string) []cluster.Damage {
	var damage []cluster.Damage
	for _, d := range c.freeListDefects {
		damage = append(damage, cluster.NewDamage(cluster.DamageFreeList, path, d.Offset,
			i18n.Textf("%s: etcd would corrupt this file by writing to it, but Salvor can restore intact data from it", d.What)))
	}
	return damage
}
