package cli

import (
	"reflect"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/drill"
	"github.com/salvor-project/salvor/internal/backup/timeline"
	"github.com/salvor-project/salvor/internal/backup/velero"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/command"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/audit"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/upgrade"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/objectdiff"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/repair/appcheck"
	"github.com/salvor-project/salvor/internal/repair/certs"
	edits "github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/repair/volumes"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/retention"
	"github.com/salvor-project/salvor/internal/workflow/cases"
	"github.com/salvor-project/salvor/internal/workflow/fleet"
	"github.com/salvor-project/salvor/internal/workflow/history"
	"github.com/salvor-project/salvor/internal/workflow/notify"
	"github.com/salvor-project/salvor/internal/workflow/putback"
	"github.com/salvor-project/salvor/internal/workflow/standby"
	"github.com/salvor-project/salvor/internal/workflow/status"
	"github.com/salvor-project/salvor/internal/workflow/undo"
	"github.com/salvor-project/salvor/test/jsondoc"
)

// documents returns all JSON documents that Salvor writes, in the order of docs/reference/json.md.
func documents() []jsondoc.Document {
	return []jsondoc.Document{
		{Of: reflect.TypeFor[cluster.Known[int64]]()},
		{Of: reflect.TypeFor[textForm]()},
		{File: "facts", Kind: "Facts", By: "the file `facts.json` of a case", Of: reflect.TypeFor[cluster.Facts]()},
		{File: "diagnose", Kind: "ChangeList", By: "`cluster changes`", Of: reflect.TypeFor[command.ChangeList]()},
		{File: "diagnose", Kind: "Undo", By: "`undo --dry-run` for objects", Of: reflect.TypeFor[undo.Preview]()},
		{File: "diagnose", Kind: "Diagnosis", By: "`diagnose`; `recover`, if no plan could be made", Of: reflect.TypeFor[diagnose.Diagnosis]()},
		{File: "recover", Kind: "Plan", By: "`plan`, `rollback`, `cleanup`; `undo --dry-run` for files", Of: reflect.TypeFor[plan.Plan]()},
		{File: "recover", Of: reflect.TypeFor[casefile.Entry]()},
		{File: "case", Kind: "Verdict", By: "`verify` without a case; the file `verdict.json` of a case", Of: reflect.TypeFor[casefile.Verdict]()},
		{File: "case", Kind: "Report", By: "`recover`, `apply`, `resume`, `certs renew`, `verify` of a case, `report`", Of: reflect.TypeFor[report.Document]()},
		{File: "case", Kind: "Cases", By: "`cases`", Of: reflect.TypeFor[command.CaseListDocument]()},
		{File: "cluster", Kind: "Certificates", By: "`certs`", Of: reflect.TypeFor[command.CertsDocument]()},
		{File: "diagnose", Kind: "Evidence", By: "`evidence`", Of: reflect.TypeFor[command.EvidenceDocument]()},
		{File: "diagnose", Kind: "Explanation", By: "`explain CODE`", Of: reflect.TypeFor[command.ExplanationDocument]()},
		{File: "diagnose", Kind: "Explanations", By: "`explain`, `explain MESSAGE`", Of: reflect.TypeFor[command.CodesDocument]()},
		{File: "cluster", Kind: "Init", By: "`init`", Of: reflect.TypeFor[command.InitResult]()},
		{File: "undelete", Kind: "Deleted", By: "`undelete` without names", Of: reflect.TypeFor[command.DeletedDocument]()},
		{File: "undelete", Kind: "Undelete", By: "`undelete … --dry-run`", Of: reflect.TypeFor[command.UndeletePreview]()},
		{File: "cluster", Kind: "Quarantine", By: "`quarantine show`", Of: reflect.TypeFor[quarantine.Status]()},
		{File: "cluster", Kind: "Nodes", By: "`nodes`", Of: reflect.TypeFor[nodehealth.Outage]()},
		{File: "cluster", Kind: "Volumes", By: "`volumes`", Of: reflect.TypeFor[command.VolumesDocument]()},
		{File: "cluster", Kind: "Applications", By: "`apps`", Of: reflect.TypeFor[command.AppsDocument]()},
		{File: "drill", Kind: "Drill", By: "`drill`", Of: reflect.TypeFor[drill.Record]()},
		{File: "drill", Kind: "Drills", By: "`drill --history`", Of: reflect.TypeFor[command.Drills]()},
		{File: "cluster", Kind: "Healers", By: "`heal`", Of: reflect.TypeFor[command.Healers]()},
		{File: "cluster", Kind: "HealReplay", By: "`heal --replay`", Of: reflect.TypeFor[command.HealReplay]()},
		{File: "cluster", Kind: "Standby", By: "`standby`", Of: reflect.TypeFor[standby.Status]()},
		{File: "status", Kind: "ClusterStatus", By: "`status`", Of: reflect.TypeFor[status.Report]()},
		{File: "status", Kind: "Fleet", By: "`fleet`", Of: reflect.TypeFor[fleet.Overview]()},
		{File: "status", Kind: "Audit", By: "`audit`", Of: reflect.TypeFor[audit.Audit]()},
		{File: "undelete", Kind: "Export", By: "`export`", Of: reflect.TypeFor[command.ExportDocument]()},
		{File: "demo", Kind: "ConsoleLinks", By: "`console`, `demo --console`", Of: reflect.TypeFor[command.ConsoleLinks]()},
		{File: "demo", Kind: "DemoResult", By: "`demo`", Of: reflect.TypeFor[command.DemoResult]()},
		{File: "snapshot", Kind: "SnapshotInspection", By: "`snapshot inspect`", Of: reflect.TypeFor[command.Inspection]()},
		{File: "snapshot", Kind: "SnapshotCheck", By: "`snapshot check`", Of: reflect.TypeFor[datadir.CheckReport]()},
		{File: "snapshot", Kind: "SnapshotSalvage", By: "`snapshot salvage`", Of: reflect.TypeFor[command.SalvageDocument]()},
		{File: "snapshot", Kind: "SnapshotScavenge", By: "`snapshot salvage --last-resort`, if records were recovered from pages", Of: reflect.TypeFor[command.RecoveredPagesDocument]()},
		{File: "snapshot", Kind: "SnapshotRestore", By: "`snapshot restore`", Of: reflect.TypeFor[command.RestoreDocument]()},
		{File: "snapshot", Kind: "SnapshotDiff", By: "`snapshot diff`", Of: reflect.TypeFor[objectdiff.Document]()},
		{File: "snapshot", Kind: "SnapshotKeys", By: "`snapshot ls`", Of: reflect.TypeFor[command.KeyList]()},
		{File: "snapshot", Kind: "SnapshotKey", By: "`snapshot get`", Of: reflect.TypeFor[command.KeyLine]()},
		{File: "backup", Kind: "Backup", By: "`backup`", Of: reflect.TypeFor[command.BackupDocument]()},
		{File: "backup", Kind: "VaultInit", By: "`vault init`", Of: reflect.TypeFor[command.VaultInitDocument]()},
		{File: "backup", Kind: "VaultList", By: "`vault ls`", Of: reflect.TypeFor[command.VaultListDocument]()},
		{File: "backup", Kind: "VaultStatus", By: "`vault status`", Of: reflect.TypeFor[command.VaultStatusDocument]()},
		{File: "backup", Kind: "VeleroStatus", By: "`vault status --velero`", Of: reflect.TypeFor[velero.Status]()},
		{File: "backup", Kind: "Timeline", By: "`timeline`", Of: reflect.TypeFor[command.TimelineDocument]()},
		{File: "backup", Kind: "VaultGet", By: "`vault get`", Of: reflect.TypeFor[command.FetchedDocument]()},
		{File: "backup", Kind: "VaultPutBack", By: "`vault put-back`", Of: reflect.TypeFor[command.PutBackDocument]()},
		{File: "backup", Kind: "VaultCheck", By: "`vault check`", Of: reflect.TypeFor[command.VaultCheckDocument]()},
		{File: "backup", Kind: "VaultProof", By: "`vault prove`, `backup --prove`", Of: reflect.TypeFor[command.ProofDocument]()},
		{File: "backup", Kind: "VaultPrune", By: "`vault prune`", Of: reflect.TypeFor[command.PruneDocument]()},
		{File: "backup", Kind: "VaultCopies", By: "`vault complete`", Of: reflect.TypeFor[command.CopiesDocument]()},
		{File: "backup", Kind: "VaultKeyCheck", By: "`vault key check`", Of: reflect.TypeFor[command.KeyCheckDocument]()},
		{Of: reflect.TypeFor[notify.Event]()},
		{Kind: "Version", By: "`version`", Of: reflect.TypeFor[versionDocument]()},
		{Kind: "Error", By: "every command that fails, on standard error", Of: reflect.TypeFor[exit.ErrorDocument]()},
	}
}

// forms describes the types that have their own JSON encoding.
func forms() map[reflect.Type]jsondoc.Form {
	var steps []jsondoc.Kind
	for _, a := range action.Each() {
		steps = append(steps, jsondoc.Kind{Name: string(a.Kind()), Of: reflect.TypeOf(a)})
	}
	return map[reflect.Type]jsondoc.Form{
		reflect.TypeFor[any]():                  {Word: "any JSON"},
		reflect.TypeFor[cluster.ID]():           {Word: "ID"},
		reflect.TypeFor[cluster.Duration]():     {Word: "duration"},
		reflect.TypeFor[cluster.Config]():       {Word: "[configuration](#configuration)"},
		reflect.TypeFor[rules.Code]():           {Word: "[code](failures.md)"},
		reflect.TypeFor[status.State]():         {Word: "`ok`, `remark`, `unknown` or `problem`"},
		reflect.TypeFor[audit.Grade]():          {Word: "`pass`, `unknown`, `warn` or `fail`"},
		reflect.TypeFor[chain.LinkState]():      {Word: "string"},
		reflect.TypeFor[casefile.CheckResult](): {Word: "string"},
		reflect.TypeFor[i18n.Text]():            {As: reflect.TypeFor[textForm]()},
		reflect.TypeFor[plan.Step]():            {As: reflect.TypeFor[stepForm]()},
		reflect.TypeFor[action.Action]():        {Kinds: steps},
	}
}

// textForm is a translatable message. Its English wording may change between versions.
type textForm struct {
	// Key identifies the message. It is either a stable ID, such as "finding.etcd-data-dir-lost", or
	// the English format string.
	Key string `json:"key"`
	// Args are the message's arguments, always as strings.
	Args []string `json:"args,omitempty"`
	// Nested holds the arguments that are messages themselves, by their index in args. Salvor uses
	// them to translate those arguments.
	Nested map[int]i18n.Text `json:"nested,omitempty"`
	// EN is the message in English, for display.
	EN string `json:"en"`
}

// stepForm is one action on one host.
type stepForm struct {
	// ID is stable within a plan: "KIND@SUBJECT".
	ID plan.StepID `json:"id"`
	// Host is the host that the step runs on.
	Host string `json:"host"`
	// Kind is the kind of action, and Do has its parameters.
	Kind string        `json:"kind"`
	Do   action.Action `json:"do"`
	// Text describes the step.
	Text i18n.Text   `json:"text"`
	Risk action.Risk `json:"risk"`
	// Needs lists the steps that must finish first.
	Needs []plan.StepID `json:"needs,omitempty"`
	// Spare is true for an optional step. If it fails, the run continues as long as a quorum of
	// members is still possible.
	Spare bool `json:"spare,omitempty"`
	// Why lists the findings that the step addresses.
	Why []rules.Code `json:"why,omitempty"`
}

// lists returns where to find the possible values of fields that are plain strings.
func lists() map[string]jsondoc.List {
	return map[string]jsondoc.List{
		"cluster.APIServer.Layer":      {Begin: "Layer"},
		"cluster.BackupPlace.Parts":    {Begin: "Part"},
		"diagnose.Advice.Action":       {Begin: "Act"},
		"cases.Line.State":             {Begin: "state"},
		"command.KeyLine.Encoding":     {Of: reflect.TypeFor[kube.Encoding]()},
		"command.ScenarioResult.Watch": {Of: reflect.TypeFor[demo.Watch]()},
	}
}

// names returns headings for the types whose Go name is unclear or ambiguous on the page.
func names() map[reflect.Type]string {
	return map[reflect.Type]string{
		reflect.TypeFor[textForm]():                "Text",
		reflect.TypeFor[stepForm]():                "Step",
		reflect.TypeFor[edits.Change]():            "Object change",
		reflect.TypeFor[edits.Action]():            "Change action",
		reflect.TypeFor[edits.Field]():             "Changed field",
		reflect.TypeFor[edits.Conflict]():          "Undo conflict",
		reflect.TypeFor[history.Source]():          "Change source",
		reflect.TypeFor[history.SourceKind]():      "Change source kind",
		reflect.TypeFor[undo.Outcome]():            "Undone object",
		reflect.TypeFor[diagnose.Step]():           "Next step",
		reflect.TypeFor[diagnose.Command]():        "Salvor command",
		reflect.TypeFor[upgrade.Node]():            "Node versions",
		reflect.TypeFor[upgrade.Process]():         "Running upgrade",
		reflect.TypeFor[status.Agent]():            "Agent status",
		reflect.TypeFor[fleet.Finding]():           "Fleet finding",
		reflect.TypeFor[fleet.Code]():              "Fleet finding code",
		reflect.TypeFor[fleet.Row]():               "Fleet row",
		reflect.TypeFor[worklist.List]():           "Object list",
		reflect.TypeFor[worklist.Change]():         "Restore change",
		reflect.TypeFor[recreate.Hazard]():         "Hazard of a copy",
		reflect.TypeFor[nodehealth.NodeStatus]():   "Node",
		reflect.TypeFor[nodehealth.State]():        "State of a node",
		reflect.TypeFor[agentsetup.Check]():        "Agent check",
		reflect.TypeFor[status.Health]():           "Health status",
		reflect.TypeFor[status.Backup]():           "Proven backup status",
		reflect.TypeFor[status.Log]():              "Shipped log status",
		reflect.TypeFor[status.Certificates]():     "Certificate status",
		reflect.TypeFor[status.Drill]():            "Drill status",
		reflect.TypeFor[status.Quarantine]():       "Quarantine status",
		reflect.TypeFor[audit.Item]():              "Check of an audit",
		reflect.TypeFor[appcheck.Result]():         "Application",
		reflect.TypeFor[velero.Backup]():           "Checked Velero backup",
		reflect.TypeFor[velero.Claim]():            "PVC in a Velero backup",
		reflect.TypeFor[volumes.Copy]():            "Copy of a volume",
		reflect.TypeFor[edit.Ref]():                "Edited object",
		reflect.TypeFor[edit.Field]():              "Edited field",
		reflect.TypeFor[timeline.Event]():          "Timeline event",
		reflect.TypeFor[timeline.Kind]():           "Kind of a timeline event",
		reflect.TypeFor[raftlog.Status]():          "Log on a target",
		reflect.TypeFor[raftlog.State]():           "State of a log",
		reflect.TypeFor[raftlog.Gap]():             "Gap in a log",
		reflect.TypeFor[action.Action]():           "What a step does",
		reflect.TypeFor[cluster.HostFacts]():       "Host",
		reflect.TypeFor[cluster.MemberFacts]():     "Member",
		reflect.TypeFor[cluster.SnapshotFacts]():   "Snapshot",
		reflect.TypeFor[cluster.NodeFacts]():       "Machine",
		reflect.TypeFor[cluster.KubernetesFacts](): "Kubernetes",
		reflect.TypeFor[cluster.Certificate]():     "Certificate",
		reflect.TypeFor[cluster.Cause]():           "Cause in a log",
		reflect.TypeFor[cluster.Run]():             "Service or container",
		reflect.TypeFor[cluster.Manifest]():        "Static pod's manifest",
		reflect.TypeFor[cluster.State]():           "Member's state",
		reflect.TypeFor[rules.Need]():              "Kind of fact",
		reflect.TypeFor[plan.Check]():              "What is checked",
		reflect.TypeFor[hostfiles.Entry]():         "File of a backup",
		reflect.TypeFor[certs.Renewal]():           "Renewed file",
		reflect.TypeFor[casefile.Entry]():          "Journal entry",
		reflect.TypeFor[casefile.Check]():          "Check",
		reflect.TypeFor[report.Run]():              "Run",
		reflect.TypeFor[certs.HostReport]():        "Certificates of a host",
		reflect.TypeFor[certs.Certificate]():       "Certificate in a file",
		reflect.TypeFor[command.CertsSummary]():    "Certificate summary",
		reflect.TypeFor[objectdiff.Version]():      "Key on one side",
		reflect.TypeFor[catalog.Manifest]():        "Manifest of a backup",
		reflect.TypeFor[catalog.Cluster]():         "Cluster of a backup",
		reflect.TypeFor[catalog.Member]():          "Member in a backup",
		reflect.TypeFor[command.NoteLine]():        "Note with text",
		reflect.TypeFor[command.TargetLine]():      "Target",
		reflect.TypeFor[command.BackupLine]():      "Backup in a list",
		reflect.TypeFor[command.ProblemLine]():     "Problem",
		reflect.TypeFor[retention.Status]():        "State of a cluster's backups",
		reflect.TypeFor[retention.Code]():          "Reason to keep or drop",
		reflect.TypeFor[backup.Candidate]():        "Backup to recover from",
		reflect.TypeFor[putback.Line]():            "Files of a host",
		reflect.TypeFor[hostfiles.Status]():        "Status of a file",
		reflect.TypeFor[cases.Line]():              "Case",
		reflect.TypeFor[command.CopiedLine]():      "Copy that was made",
		reflect.TypeFor[notify.Event]():            "The webhook",
	}
}
