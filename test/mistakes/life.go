package mistakes

import (
	"fmt"
	"reflect"
	"strings"
)

// Life is what happens to a cluster, in order. Any list is valid: an event that is impossible at its
// time does nothing. Every life ends with the operator following Salvor's advice.
type Life []Event

// Event is one step of a life.
type Event struct {
	// Do is one of the constants below.
	Do string
	// Members are the members that an outage hits. The default is all.
	Members []int
	// Which selects a case, a saved plan or a recovery point: 1 is the oldest, and the count wraps
	// around. 0 is the newest, which a resume does not name.
	Which int
	// Flag is how the operator approves a command: not at all, with --yes, or with the "printed" flag.
	Flag string
	// RebuildOne adds --rebuild one.
	RebuildOne bool
	// Elsewhere runs the command on a second workstation, which has its own case directory.
	Elsewhere bool
	// Kill ends Salvor at a line of its journal, such as "done set-aside", "done set-aside@m1" or "any".
	// It skips the first KillAfter such lines. Term sends SIGTERM instead of SIGKILL.
	Kill      string
	KillAfter int
	Term      bool
}

// What happens in good times.
const (
	doWrite     = "write"
	doSnapshot  = "snapshot"   // with etcdctl
	doBackup    = "backup"     // to the vault
	doShip      = "ship"       // start the agent, and let it ship the log
	doCopyDisks = "copy disks" // like a snapshot of each VM
)

// The outages. Each kills the members that it hits, and nothing restarts them.
const (
	doCutPower = "cut power"
	doLoseData = "lose data" // only the data dir
	doLoseDisk = "lose disk" // also the old data dirs and Salvor's state
	doRevert   = "revert"    // to the last copy of the disk
)

// What the operator does.
const (
	doStart    = "start" // the members that have a data dir, by hand
	doRecover  = "recover"
	doRestore  = "restore" // a snapshot, a backup or a point in the log
	doPlan     = "plan"    // of a recovery, or of a restore if the cluster is healthy
	doApply    = "apply"
	doResume   = "resume"
	doRollback = "rollback"
	doCleanup  = "cleanup"
	doAgain    = "again"   // the last command
	doPrinted  = "printed" // the command that Salvor suggests
	doFollow   = "follow"  // `recover`, and then the suggested commands until the cluster is healthy
)

// The values of Event.Flag, and the value of Event.Kill that matches every line.
const (
	flagYes     = "--yes"
	flagPrinted = "printed"
	anyLine     = "any"
)

// String returns the event as a Go literal, without its zero fields.
func (e Event) String() string {
	var fields []string
	for field, value := range reflect.ValueOf(e).Fields() {
		if !value.IsZero() {
			fields = append(fields, fmt.Sprintf("%s: %#v", field.Name, value.Interface()))
		}
	}
	return "{" + strings.Join(fields, ", ") + "}"
}

// String returns the life as a Go literal, for the table of known lives.
func (l Life) String() string {
	var text strings.Builder
	for _, e := range l {
		fmt.Fprintf(&text, "\t%s,\n", e)
	}
	return "{\n" + text.String() + "}"
}

// pick returns the element that Event.Which selects.
func pick[T any](all []T, which int) (element T, ok bool) {
	if len(all) == 0 {
		return element, false
	}
	return all[(which+len(all)-1)%len(all)], true
}
