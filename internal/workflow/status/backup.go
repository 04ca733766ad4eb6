package status

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

// backupInput is what the backup check needs.
type backupInput struct {
	cfg     cluster.Config
	status  backup.Status
	running catalog.Cluster
	// proven is the newest proven backup. The targets in wanted should have a copy of it.
	proven       catalog.Entry
	wanted, down []string
}

// backupsOf returns the state of a cluster's backups, or the zero value if it has none.
func (in backupInput) backupsOf(c catalog.Cluster) retention.Status {
	for _, s := range in.status.Clusters {
		if backup.BelongsTo(catalog.Manifest{Cluster: s.Cluster}, c) {
			return s
		}
	}
	return retention.Status{}
}

// withProven reads the newest proven backup of the running cluster, if there is one.
func (in backupInput) withProven(ctx context.Context, v *backup.Vault) (backupInput, error) {
	id := in.backupsOf(in.running).Proven.Backup
	if id == "" {
		return in, nil
	}
	store, err := v.Log(ctx, in.cfg.Cluster) // its targets are those that receive every new backup
	if err != nil {
		return in, err
	}
	for _, t := range store.Targets {
		in.wanted = append(in.wanted, t.Name())
	}
	cat, err := v.ListOne(ctx, id)
	in.proven, _ = cat.Find(id)
	return in, err
}

// checkBackup counts the copies of the newest proven backup only, because a newer one may still be
// uploading.
func checkBackup(in backupInput) Backup {
	own := in.backupsOf(in.running)
	b := Backup{ID: own.Proven.Backup, Created: own.Proven.Created, Down: in.down}
	if b.ID == "" {
		b.Check = in.whyUnproven(own)
		return b
	}
	for _, c := range in.proven.Copies {
		if c.State == catalog.Complete {
			b.Copies = append(b.Copies, c.Target)
		}
	}
	b.Missing = slices.DeleteFunc(slices.Clone(in.wanted), func(t string) bool { return slices.Contains(b.Copies, t) })
	all := append(in.checkLacks(own), Passed(ofCopies(b), in.describeCopies(len(b.Copies))))
	if len(b.Missing) > 0 {
		all = append(all, problem(i18n.Textf("no copy on %s", strings.Join(b.Missing, ", ")), "salvor vault complete"))
	}
	if len(in.down) > 0 {
		all = append(all, unknownOn(in.down))
	} else {
		all = append(all, in.checkObjectives(own)...)
	}
	b.Check = worst(slices.Concat(all, in.checkDamage(), checkContents(in.proven.Manifest))...)
	b.Text = i18n.Textf("proven, %s old; %s", i18n.Ago(own.Proven.Age), b.Text)
	return b
}

// ofCopies returns the evidence that targets have the proven backup.
func ofCopies(b Backup) (e verdict.Evidence) {
	for _, target := range b.Copies {
		e = append(e, verdict.Read(target+": proven backup "+b.ID, nil)...)
	}
	return e
}

func (in backupInput) describeCopies(n int) i18n.Text {
	if in.cfg.Vault.OnlyReads() {
		return i18n.Textf("at least %d {copy|copies}; salvor.yaml may lack targets", n)
	}
	return i18n.Plural(n, "%d copy", "%d copies")
}

// whyUnproven explains why the running cluster has no proven backup.
func (in backupInput) whyUnproven(own retention.Status) Check {
	sameName, damage := in.backupsOf(catalog.Cluster{Name: in.running.Name}), in.checkDamage()
	differ := slices.IndexFunc(own.Lacks, func(n catalog.Note) bool { return retention.Code(n.Code) == retention.LackAgreement })
	switch {
	case differ >= 0:
		return membersDiffer(own.Lacks[differ])
	case len(in.down) > 0:
		return unknownOn(in.down)
	case own.Newest.Backup != "":
		return problem(i18n.Textf("none is proven; the newest is %s old", i18n.Ago(own.Newest.Age)), "salvor vault prove")
	case sameName.Cluster.KubeSystemUID != "":
		return problem(i18n.Textf("the backups are of another cluster than the running one"), nextDiagnose)
	case sameName.Newest.Backup != "": // without Kubernetes, every restore changes the identity
		return problem(i18n.Textf("the backups are of another cluster than the running one"), nextBackup)
	case len(damage) > 0:
		return damage[0]
	}
	return problem(i18n.Textf("the vault has no backup of this cluster"), nextBackup)
}

func membersDiffer(n catalog.Note) Check {
	return problem(i18n.Textf("the data of %s differed; repair, then back up", n.Args["members"]), nextDiagnose+" --hash")
}

// checkLacks judges the age, the identity and the last proof of the newest backups.
func (in backupInput) checkLacks(own retention.Status) (all []Check) {
	for _, n := range own.Lacks {
		switch code := retention.Code(n.Code); {
		case code == retention.LackTarget: // reported as unknown
		case code == retention.LackClock && own.Newest.Created.Sub(in.status.At) < time.Minute: // taken during the listing
		case code == retention.LackFresh:
			all = append(all, problem(i18n.Textf("a backup is overdue (RPO %s)", i18n.Ago(backup.Objectives(in.cfg).RPO)), nextBackup))
		case code == retention.LackProofFresh:
			all = append(all, problem(i18n.Textf("a test restore is overdue"), "salvor vault prove"))
		case code == retention.LackAgreement:
			all = append(all, membersDiffer(n))
		case code == retention.LackProof:
			all = append(all, problem(i18n.Textf("the newest failed its test restore"), nextVault))
		default:
			all = append(all, problem(backup.NoteText(n), nextVault))
		}
	}
	return all
}

// checkObjectives judges the number and kinds of copies. An objective in salvor.yaml is required,
// but the default 3-2-1 rule is only advice.
func (in backupInput) checkObjectives(own retention.Status) (all []Check) {
	o := in.cfg.Vault.Objectives
	required := map[retention.Code]*int{retention.LackCopies: o.Copies, retention.LackMedia: o.Media,
		retention.LackOffsite: o.Offsite, retention.LackOffline: o.Offline, retention.LackImmutable: o.Immutable}
	for _, n := range own.Proven.Missing {
		switch code := retention.Code(n.Code); {
		case code == retention.LackOffline && own.LastOffline.Backup != "": // offline copies have their own age limit
		case required[code] != nil:
			all = append(all, problem(backup.NoteText(n), nextVault))
		case in.cfg.Vault.OnlyReads():
			all = append(all, remark(in.describeCopies(len(own.Proven.Copies)), nextProtect))
		default:
			all = append(all, remark(i18n.Plural(len(own.Proven.Copies), "%d copy, short of the 3-2-1 rule", "%d copies, short of the 3-2-1 rule"), nextVault))
		}
	}
	return all
}

// checkDamage reports damaged, forged and lost objects in the vault.
func (in backupInput) checkDamage() (all []Check) {
	for _, p := range in.status.Problems {
		if p.Code != vault.TargetDown && p.Code != vault.KeysFromVault && p.Code != vault.Leftover {
			all = append(all, problem(backup.ProblemText(p), nextVault))
		}
	}
	return all
}

// checkContents reports what a backup lacks. Only encryption keys and objects cannot be replaced after a restore.
func checkContents(m catalog.Manifest) (all []Check) {
	for _, n := range m.Missing {
		state := Remark
		if n.Code == bundle.MissingEncryption || n.Code == bundle.WrongEncryption || n.Code == catalog.ResourceUnread {
			state = Problem
		}
		all = append(all, Check{State: state, Text: backup.NoteText(n), Next: "salvor cluster audit"})
	}
	return all
}
