package report

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// Phase is a group of a plan's steps with one purpose. Phases exist only for display.
type Phase struct {
	Title string
	// Hosts are where the phase acts. They omit hosts that only wait for its result.
	Hosts []string
	Steps []plan.Step
	// Irreversible is true if Salvor cannot undo one of the steps.
	Irreversible bool
	// message is Title before it is rendered.
	message i18n.Text
}

// maxSimilarPhases is how many phases may differ only in the arguments of their titles.
const maxSimilarPhases = 2

// Phases groups the steps of a plan, in the order in which the phases begin. Every step is in
// exactly one phase. Actions that have no phase of their own are grouped by their text.
func Phases(p plan.Plan, o Options) []Phase {
	var phases []Phase
	current := -1
	for i, message := range o.phaseTitles(p) {
		step, title := p.Steps[i], oneLine(o.text(message))
		if current < 0 || !concludesPhase(step.Action) {
			current = slices.IndexFunc(phases, func(x Phase) bool { return x.Title == title })
			if current < 0 {
				current, phases = len(phases), append(phases, Phase{Title: title, message: message})
			}
			phases[current].Hosts = append(phases[current].Hosts, hostsOf(step)...)
		}
		x := &phases[current]
		x.Steps = append(x.Steps, step)
		x.Irreversible = x.Irreversible || step.Action.Risk() == action.RiskHigh
	}
	for i := range phases {
		phases[i].Hosts = distinct(phases[i].Hosts)
	}
	return phases
}

// hostsOf returns the hosts that a step acts on.
func hostsOf(s plan.Step) []string {
	if a, ok := s.Action.(action.RestartWorkers); ok {
		return a.Workers
	}
	return []string{s.Host}
}

// concludesPhase reports whether an action only checks, records or completes the steps before it.
func concludesPhase(a action.Action) bool {
	return slices.Contains([]action.Kind{action.KindAwaitQuorum, action.KindCheckHash, action.KindCanary, action.KindAwaitAPI,
		action.KindAwaitQuarantine, action.KindAwaitBalancer, action.KindAwaitCertificates, action.KindAwaitField,
		action.KindAwaitProgram, action.KindAwaitLink, action.KindAwaitNodes, action.KindAwaitPods, action.KindRecordPods, action.KindReleaseLeases}, a.Kind())
}

// phaseTitles returns the title of each step's phase.
func (o Options) phaseTitles(p plan.Plan) []i18n.Text {
	paths, names := PathsOf(p), phaseNames(p)
	paths.Below = "" // there is no line that explains the abbreviation
	p.Steps = slices.Clone(p.Steps)
	for i, s := range p.Steps {
		if a, ok := s.Action.(action.RestartWorkers); ok { // it shares the phase of the listed hosts
			p.Steps[i].Action = a.Restart
		}
	}
	titles := make([]i18n.Text, len(p.Steps))
	var unnamed []int
	for i := range p.Steps {
		if title := p.Task.Traits().Phase; !title.IsZero() && p.Undoes == "" {
			titles[i] = title
			continue
		}
		if name := phaseName(p, i, names); !name.IsZero() {
			titles[i] = name
			continue
		}
		titles[i], unnamed = o.abridge(phaseText(p.Steps[i].Action)), append(unnamed, i)
		for n, arg := range titles[i].Args {
			titles[i].Args[n] = paths.Short(arg)
		}
	}
	for _, group := range groupBy(unnamed, func(i int) string { return phaseText(p.Steps[i].Action).Key }) {
		if n := len(groupBy(group, func(i int) string { return titles[i].String() })); n > maxSimilarPhases {
			title := i18n.Textf("%s (and %d similar)", titles[group[0]], n-1)
			for _, i := range group {
				titles[i] = title
			}
		}
	}
	return titles
}

// phaseName returns the name of the phase of step i, or the zero Text if its action has none.
func phaseName(p plan.Plan, i int, names map[action.Kind]i18n.Text) i18n.Text {
	if later := (plan.Plan{Steps: p.Steps[i:]}); p.Downgrade != nil && copiesImage(p.Steps[i]) && later.HasStep(action.KindDowngradeFiles) {
		return names[action.KindPullImage]
	}
	switch a := p.Steps[i].Action.(type) {
	case action.StopMember:
		if a.Enabled { // it only enables a unit again
			return i18n.Text{}
		}
	case action.StartMember:
		if len(a.Clients) > 0 && p.ServesFirst() {
			return names[action.KindAddLearner]
		}
	case action.EnableComponent:
		if later := (plan.Plan{Steps: p.Steps[i:]}); later.HasStep(action.KindAddLearner) && p.ServesFirst() {
			return i18n.Textf("Start one API server")
		}
	case action.CopyFiles:
		if slices.ContainsFunc(p.Steps[i].Needs, func(id plan.StepID) bool { return id.Kind() == action.KindExportToken }) {
			return names[action.KindExportToken]
		}
	case action.RestartKubelet:
		if a.OnlyIfPodsStuck {
			return names[action.KindStartCanary]
		}
		if later := (plan.Plan{Steps: p.Steps[i:]}); p.Task == "" && later.HasStep(action.KindStartMember) {
			return i18n.Textf("Start etcd")
		}
	default:
	}
	return names[p.Steps[i].Action.Kind()]
}

func copiesImage(s plan.Step) bool {
	return s.Action.Kind() == action.KindRunCommand || s.Action.Kind() == action.KindCopyFiles
}

// phaseNames returns the phase of each kind of action.
func phaseNames(p plan.Plan) map[action.Kind]i18n.Text {
	names := map[action.Kind]i18n.Text{}
	add := func(name i18n.Text, kinds ...action.Kind) {
		for _, k := range kinds {
			names[k] = name
		}
	}
	add(i18n.Textf("Check the snapshot"), action.KindCheckImage)
	add(i18n.Textf("Stop etcd"), action.KindStopMember)
	add(i18n.Textf("Save the data that the start could overwrite"), action.KindSalvage)
	add(i18n.Textf("Copy files between hosts"), action.KindCopyFiles)
	add(i18n.Textf("Replace the data dirs; any old ones are kept"), action.KindSetAside, action.KindPutInPlace)
	add(i18n.Textf("Start etcd"), action.KindStartMember)
	add(i18n.Textf("Start any stopped control plane components"), action.KindEnableComponent)
	add(i18n.Textf("Restart control plane components"), action.KindRestartComponent)
	add(i18n.Textf("Check nodes and pods; restart what is stuck"),
		action.KindStartCanary, action.KindWalkCanary, action.KindEndCanary)
	add(i18n.Textf("Defragment the members, one at a time"), action.KindDefragment)
	add(i18n.Textf("Renew certificates; the old files are kept"),
		action.KindRenewCertificates, action.KindIssueCertificates, action.KindSetCertificatesAside, action.KindRenewServingSecret)
	add(i18n.Textf("Write files; the old ones are kept"), action.KindPutFiles, action.KindReplaceFiles)
	add(i18n.Textf("Restore the old files"),
		action.KindTakeFilesBack, action.KindReturnCertificates, action.KindPutCertificatesBack, action.KindRestoreAddresses, action.KindRestoreServerFiles,
		action.KindUndoDowngrade)
	add(i18n.Textf("Write the new addresses; the old files are kept"), action.KindReaddressFiles)
	add(i18n.Textf("Put back the earlier manifests and kubelet files"), action.KindDowngradeFiles)
	add(i18n.Textf("Get the earlier images"), action.KindPullImage)
	add(i18n.Textf("Edit objects through the API"), action.KindEditObjects, action.KindReaddressObjects)
	add(i18n.Textf("Restart the affected pods"), action.KindRestartPods)
	add(i18n.Textf("Stop the pods"), action.KindHaltPods)
	add(i18n.Textf("DELETE the files that the case has kept"), action.KindDiscard)
	add(i18n.Textf("Check that the server token opens the data"), action.KindExportToken, action.KindCheckToken)
	add(i18n.Textf("Prepare the server files; the old ones are kept"), action.KindPrepareServer)
	if p.Config.Embedded() {
		add(i18n.Textf("Start the control plane"), action.KindStartMember)
	}
	if p.HasStep(action.KindDisableComponent) || p.Config.Embedded() {
		add(i18n.Textf("Stop the control plane"), action.KindDisableComponent, action.KindStopMember)
	}
	if p.HasStep(action.KindBuildMember) {
		add(i18n.Textf("Build new data dirs"),
			action.KindSalvage, action.KindCopyFiles, action.KindBuildMember)
	}
	if p.ServesFirst() {
		add(i18n.Textf("Join the other members"), action.KindAddLearner, action.KindPromoteLearner)
	}
	return names
}

// hostsWidth is the room for a phase's hosts, in columns.
const hostsWidth = 26

// Where names the phase's hosts, or counts them if there are many and the list is too long.
func (x Phase) Where(o Options) string {
	list := oneLine(o.joinWithCommas(x.Hosts))
	if len(x.Hosts) > 2 && columns(list) > hostsWidth {
		return o.sayf("%d {host|hosts}", len(x.Hosts))
	}
	return list
}
