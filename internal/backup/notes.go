package backup

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

// NoteText returns the message for a note.
func NoteText(n catalog.Note) i18n.Text {
	args := n.Args
	switch n.Code {
	case bundle.MissingHost:
		return i18n.New("vault.bundle-host", "Could not collect the files of host %s: %s.", args["host"], args["why"])
	case bundle.MissingPlane:
		return i18n.New("vault.bundle-no-control-plane",
			"No host has control plane files (/etc/kubernetes), so the backup contains only etcd. If that is intended, list /etc/kubernetes under backup.absent.")
	case bundle.MissingFile:
		return i18n.New("vault.bundle-file", "%[2]s on host %[1]s is missing from the backup: %[3]s.", args["host"], args["path"], args["why"])
	case bundle.MissingTooLarge:
		return i18n.New("vault.bundle-too-large",
			"%[2]s on host %[1]s is too large to include in the bundle.", args["host"], args["path"], args["why"])
	case bundle.MissingCA:
		return i18n.New("vault.bundle-authority-key",
			"The private key of the CA %[2]s (%[1]s) is missing, so no certificates could be signed after a recovery.",
			args["path"], args["what"])
	case bundle.WrongPair:
		return i18n.New("vault.bundle-key-pair", "%s is not the private key of %s.", args["path"], args["what"])
	case bundle.WrongCA:
		return i18n.New("vault.bundle-authority",
			"The CA recorded in the data (%s) is missing. These keys belong to another cluster, or were replaced.", args["where"])
	case bundle.WrongAccountKey:
		return i18n.New("vault.bundle-account-key",
			"No key in the backup matches the ServiceAccount tokens in the data, so they would all be rejected after a recovery.")
	case bundle.MissingEncryption:
		return i18n.New("vault.bundle-encryption-key",
			"Data is encrypted with the %s key %s, which is not in the backup. That data would be lost (for example %s).",
			args["provider"], args["key"], args["object"])
	case bundle.WrongEncryption:
		return i18n.New("vault.bundle-encryption-wrong",
			"The %s key %s in the backup does not decrypt the data (%s). It was replaced by another key with the same name.",
			args["provider"], args["key"], args["object"])
	case bundle.OutsideKMS:
		return i18n.New("vault.bundle-kms",
			"Data is encrypted through the key management service %s, whose key cannot be included in a backup. Make sure separately that the key would survive a disaster.", args["key"])
	case bundle.BadEncryption:
		return i18n.New("vault.bundle-encryption-bad",
			"The encryption configuration %[2]s on host %[1]s cannot be read: %[3]s.", args["host"], args["path"], args["why"])
	case bundle.MissingToken:
		return i18n.New("vault.bundle-token",
			"No server token in the backup decrypts its bootstrap data (token ID %s), so it cannot be restored without that token. After a token rotation, put the new token in every server's settings.", args["id"])
	case bundle.DataUnread:
		return i18n.New("vault.bundle-data-unread", "The bundle could not be compared with the data: %s.", args["why"])
	case catalog.OtherCluster:
		return i18n.New("vault.other-cluster",
			"This is not the cluster that was backed up under this name before (%s, expected %s). Run `salvor diagnose`. If you rebuilt it on purpose, run `salvor backup --new-cluster`.",
			args["is"], args["was"])
	case ProofFetch:
		return i18n.New("vault.proof-fetch", "The backup could not be fetched completely: %s.", args["why"])
	case ProofDamage:
		return i18n.New("vault.proof-damage", "The backup fails check %s: %s.", args["rung"], args["what"])
	case ProofBundle:
		return i18n.New("vault.proof-bundle", "The bundle has gaps that its manifest does not declare: %s.", args["what"])
	case ProofCluster:
		return i18n.New("vault.proof-cluster",
			"The data belongs to another cluster: the kube-system UID is %s in the manifest, but %s in the data.",
			args["manifest"], args["data"])
	case ProofRevision:
		return i18n.New("vault.proof-revision",
			"The data ends at revision %[2]s, but the manifest records %[1]s.", args["manifest"], args["data"])
	case ProofRestore:
		return i18n.New("vault.proof-restore", "The backup could not be restored: %s.", args["why"])
	case ProofDisputed:
		return i18n.New("vault.proof-disputed", "The members %s had different data, and no majority showed which is right.", args["members"])
	case ProofMinority:
		return i18n.New("vault.proof-minority", "The data differs from that of the members %s at revision %s.", args["members"], args["revision"])
	case ProofMajority:
		return i18n.New("vault.proof-majority", "The members %s had the same data at revision %s.", args["members"], args["revision"])
	case ProofContent:
		return i18n.New("vault.proof-content",
			"Restored and served by etcd: %[2]s {key|keys} at revision %[1]s, HashKV %[3]s.", args["revision"], args["keys"], args["hash"])
	case ProofDecoded:
		return i18n.New("vault.proof-decoded",
			"{1:|All }%s {object was|objects were} decoded. No API server has loaded them: set drill.programs to test that too.",
			args["objects"])
	case ProofServed:
		return i18n.New("vault.proof-served", "%s {object was|objects were} served by Kubernetes %s.", args["objects"], args["version"])
	case ProofUnserved:
		return i18n.New("vault.proof-unserved", "Only decoded, because the temporary API server cannot serve them: %s.", args["resources"])
	case catalog.ResourceUnread:
		return i18n.New("vault.resource-unread", "Cannot read %s: %s", args["resource"], args["why"])
	}
	return retentionText(retention.Code(n.Code), args)
}

// retentionText says why a backup is kept or dropped, or which objective is not met.
func retentionText(code retention.Code, args map[string]string) i18n.Text {
	switch code {
	case retention.KeepLastWith:
		return i18n.New("vault.last-with-resource", "has %s, which later backups lack", args["resource"])
	case retention.KeepLeftBehind:
		return i18n.New("vault.left-behind", "has writes that the cluster lost when it went back; see `salvor diagnose`")
	case retention.KeepRecord:
		return i18n.New("vault.records-left-behind", "records that the cluster went back")
	case retention.KeepHeld:
		return i18n.New("vault.held", "held by %s: %s", args["who"], args["why"])
	case retention.KeepLocked:
		return i18n.New("vault.locked", "locked until %s", args["until"])
	case retention.KeepLastProven:
		return i18n.New("vault.last-proven", "the last proven backup (%s)", args["when"])
	case retention.KeepUnproven:
		return i18n.New("vault.newer-than-last-proven", "newer than the last proven backup", args["proven"])
	case retention.KeepNoProven:
		return i18n.New("vault.none-is-proven", "no backup is proven yet")
	case retention.LackClock:
		return i18n.New("vault.made-in-the-future", "dated in the future, so a clock was wrong (%s)", args["backup"])
	case retention.KeepTier:
		return i18n.New("vault.tier", "in tier %s", args["tier"])
	case retention.DropOld:
		return i18n.New("vault.older-than-every-tier", "older than every tier (%s)", args["age"])
	case retention.DropThinned:
		return i18n.New("vault.another-of-its-period-is-kept",
			"tier %s keeps another backup from the same period (%s)", args["tier"], args["every"])
	case retention.LackBackup:
		return i18n.New("vault.no-backup", "There are no backups.")
	case retention.LackProven:
		return i18n.New("vault.no-proven-backup", "No backup has been test-restored. Run `salvor vault prove`.")
	case retention.LackCopies:
		return i18n.New("vault.too-few-copies", "Copies: %s, required: %s.", args["have"], args["want"])
	case retention.LackMedia:
		return i18n.New("vault.too-few-media", "Storage media: %s, required: %s.", args["have"], args["want"])
	case retention.LackOffsite:
		return i18n.New("vault.too-few-offsite", "Offsite copies: %s, required: %s.", args["have"], args["want"])
	case retention.LackOffline:
		return i18n.New("vault.too-few-offline",
			"Offline copies: %s, required: %s. Insert a medium and run `salvor vault complete`.", args["have"], args["want"])
	case retention.LackImmutable:
		return i18n.New("vault.too-few-immutable", "Locked copies: %s, required: %s.", args["have"], args["want"])
	case retention.LackFresh:
		return i18n.New("vault.newest-too-old",
			"The newest backup is %[2]s old; the limit is %[3]s.", args["backup"], args["age"], args["limit"])
	case retention.LackProofFresh:
		return i18n.New("vault.proven-too-old",
			"The newest proven backup is %[2]s old; the limit is %[3]s.", args["backup"], args["age"], args["limit"])
	case retention.LackOfflineAge:
		return i18n.New("vault.offline-too-old",
			"The newest backup with an offline copy is %[2]s old; the limit is %[3]s.", args["backup"], args["age"], args["limit"])
	case retention.LackTarget:
		if args["unprepared"] != "" {
			return targetUnprepared(args["target"])
		}
		why := ""
		if args["why"] != "" {
			why = ": " + strings.TrimSuffix(args["why"], ".")
		}
		return targetDown(args["target"], i18n.Verbatim(why))
	case retention.LackAgreement:
		return i18n.New("vault.members-differ",
			"The data of %s differed from the other members' when backup %s was taken. Run `salvor diagnose --hash`, and `salvor backup` after the repair.", args["members"], args["backup"])
	case retention.LackComparison:
		return i18n.New("vault.members-not-compared",
			"Backup %s was not compared with a majority of the members. Make sure that their hosts respond, and run `salvor backup`.", args["backup"])
	case retention.LackProof:
		return i18n.New("vault.last-proof-failed", "The last test restore of backup %s FAILED.", args["backup"])
	}
	return i18n.Stored("vault." + string(code)) // written by another version
}
