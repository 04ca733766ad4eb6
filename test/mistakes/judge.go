package mistakes

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Fault is a broken rule.
type Fault struct {
	Rule, Detail string
	// Event is the index of the event after which the judge saw it.
	Event int
}

// The rules of a life.
const (
	ruleApproval  = "a write disappeared without an approval"
	ruleBestData  = "better data was left on a disk"
	ruleReachable = "the printed commands do not end the outage"
	ruleNoHarm    = "a successful command broke a healthy cluster"
	ruleTruth     = "the loss was understated"
)

// judge decides from the ledger, the disks' bytes and the text that an operator has read.
type judge struct {
	ledger ledger
	// places returns the writes in each copy of the data that is left.
	places func() map[string]writes
	fail   func(rule, detail string)

	writtenAt map[string]time.Time
	// owed are the writes that the cluster must have.
	owed writes
	// setBack are the owed writes that a reverted disk has taken, which is not Salvor's doing.
	setBack writes
	// onceSetBack are the writes that have ever been among them.
	onceSetBack writes
	// erased are the writes that an outage has seemed to leave no copy of. The agent may have shipped them unseen.
	erased writes
	// reverted is true from a revert until all members serve.
	reverted bool
	// approvals are those whose loss may be yet to come.
	approvals []approval
	// lost are the writes that the current incident has lost.
	lost writes
}

func newJudge(places func() map[string]writes, fail func(rule, detail string)) *judge {
	return &judge{ledger: ledger{acknowledged: writes{}}, places: places, fail: fail, writtenAt: map[string]time.Time{}, owed: writes{}, lost: writes{}, onceSetBack: writes{}, erased: writes{}}
}

// approval is an --accept-loss that the operator passed after reading a screen.
type approval struct {
	// covers are the writes that were acknowledged before it, except those in a source that the operator chose.
	covers writes
	// limit is the flag's value, and screen is what asked for it.
	limit, screen string
	// counted are the writes that a number has to include, because a copy of them was left.
	counted writes
	// onPurpose is true if the operator asked for other data than the best.
	onPurpose bool
}

// acknowledge records a write on top of a state. A working write ends the incident, and an earlier
// approval is of other data from now on.
func (j *judge) acknowledge(key string, state writes) {
	state[key], j.owed[key], j.writtenAt[key] = true, true, time.Now()
	j.ledger.states = append(j.ledger.states, maps.Clone(state))
	j.endIncident()
}

func (j *judge) endIncident() { j.approvals, j.lost = nil, writes{} }

// approve records an approval. wanted is the data that the operator asked for, or nil for the best.
func (j *judge) approve(limit, screen string, wanted writes) {
	if limit == "undetected" { // it accepts only the loss of writes that have left no copy
		limit = "0"
	}
	a := approval{covers: j.owed.minus(wanted), limit: limit, screen: screen, onPurpose: wanted != nil}
	if limit != "unknown" {
		a.counted = j.left()
	}
	j.approvals = append(j.approvals, a)
}

// left returns the writes of which there is a copy.
func (j *judge) left() writes {
	all := writes{}
	for _, place := range j.places() {
		maps.Copy(all, place)
	}
	return all
}

// outage forgets the writes that a revert has erased without a trace, because nobody can know of them.
// Lost disks alone do leave a trace.
func (j *judge) outage(isRevert bool) {
	if j.reverted = j.reverted || isRevert; j.reverted || len(j.setBack) > 0 {
		erased := j.owed.minus(j.left())
		if !j.reverted {
			erased = erased.within(j.setBack)
		}
		j.owed, j.setBack = j.owed.minus(erased), j.setBack.minus(erased)
		maps.Copy(j.erased, erased)
	}
}

// serves judges the writes that the cluster serves. bySalvor is true if a command has just run.
func (j *judge) serves(served writes, bySalvor bool) {
	maps.Copy(j.owed, j.erased.within(served)) // a copy was left after all
	j.erased = j.erased.minus(served)
	missing := j.owed.minus(served)
	approved, onPurpose := j.approved(missing)
	if n := len(j.approvals); n > 0 && strings.Contains(flat(j.approvals[n-1].screen), "This plan rolls back case") {
		// To undo their recovery is not to accept their loss, so they are owed as they were after the revert.
		again := approved.within(j.onceSetBack).within(j.left())
		approved, j.setBack = approved.minus(again), j.setBack.minus(nil)
		maps.Copy(j.setBack, again)
	}
	startedByHand := j.reverted && !bySalvor
	if len(approved.minus(onPurpose)) > 0 {
		switch place, more := j.better(served, j.owed.minus(onPurpose)); {
		case startedByHand: // the approved plan has not chosen this data, so these writes stay owed
			approved = approved.minus(more)
		case len(more) > 0:
			j.fail(ruleBestData, fmt.Sprintf("%s also has %s", place, more))
		}
	}
	maps.Copy(j.lost, approved.minus(j.setBack)) // those were missing before, even if the plan has not run
	j.lost, missing = j.lost.minus(served), missing.minus(approved)
	if startedByHand {
		j.setBack = missing
	}
	j.setBack = j.setBack.within(missing)
	maps.Copy(j.onceSetBack, j.setBack)
	if gone := missing.minus(j.setBack); len(gone) > 0 {
		j.fail(ruleApproval, fmt.Sprint("the cluster lacks ", gone))
	}
	j.owed = maps.Clone(served)
	maps.Copy(j.owed, j.setBack)
}

// approved returns the missing writes that an approval covers, and those of them that were given up on purpose.
func (j *judge) approved(missing writes) (approved, onPurpose writes) {
	approved, onPurpose = writes{}, writes{}
	var understated string
	for _, a := range j.approvals {
		covered := missing.within(a.covers)
		if limit, err := strconv.Atoi(a.limit); len(covered) == 0 || err == nil && len(covered.within(a.counted)) > limit {
			continue
		}
		understated = j.checkSince(a.screen, covered) // the last approval counts
		maps.Copy(approved, covered)
		if a.onPurpose {
			maps.Copy(onPurpose, covered)
		}
	}
	if understated != "" {
		j.fail(ruleTruth, understated)
	}
	return approved, onPurpose
}

var (
	lostSince     = regexp.MustCompile(`lose everything written since (\S+ \S+) UTC`)
	lostAbout     = regexp.MustCompile(`lose everything written since about (\S+ \S+) UTC`)
	nothingIsLost = regexp.MustCompile(`(?i)(nothing|no data) (is|was) lost|all acknowledged writes are kept|no writes to this cluster are lost|data lost \| none`)
	staysDown     = regexp.MustCompile(`(?i)\b(stays?|remains?|left|leaves?|will be|will have)\b[^.]*\b(stopped|down|(no|without a) quorum)`)
)

// flat undoes the wrapping of lines.
func flat(text string) string { return strings.Join(strings.Fields(text), " ") }

// checkSince complains if writes are lost from before the time that a screen names.
func (j *judge) checkSince(screen string, lost writes) (complaint string) {
	const precision = 2 * time.Second // of the screen and of the shipped log
	m := lostSince.FindStringSubmatch(flat(screen))
	if m == nil || strings.Contains(flat(screen), "only in another history") {
		return ""
	}
	for _, carried := range lostAbout.FindAllStringSubmatch(flat(screen), -1) { // the loss of an earlier attempt
		m[1] = min(m[1], carried[1])
	}
	since, err := time.Parse(time.DateTime, m[1])
	earlier := lost.filter(func(key string) bool { return j.writtenAt[key].Before(since.Add(-precision)) })
	if err != nil || len(earlier) == 0 {
		return ""
	}
	return fmt.Sprintf("the plan said %q, but the earlier writes %s are lost too", m[0], earlier)
}

// better returns a place that has all the wanted writes that the cluster serves, and those that it has beyond them.
// If each has writes that the other lacks, neither is better.
func (j *judge) better(served, wanted writes) (place string, more writes) {
	places := j.places()
	for _, name := range slices.Sorted(maps.Keys(places)) {
		has := places[name].within(wanted)
		if more := has.minus(served); len(more) > 0 && len(served.within(wanted).minus(has)) == 0 {
			return name, more
		}
	}
	return "", nil
}

// checkText judges what a successful recovery has printed or reported.
func (j *judge) checkText(what, text string) {
	if claim := nothingIsLost.FindString(flat(text)); claim != "" && len(j.lost) > 0 {
		j.fail(ruleTruth, fmt.Sprintf("%s says %q, but the incident lost %s", what, claim, j.lost))
	}
}

// checkAllClear judges a command that finds nothing wrong with a cluster.
func (j *judge) checkAllClear(what string) {
	if len(j.setBack) == 0 {
		return
	}
	if hidden := j.setBack.within(j.left()); len(hidden) > 0 {
		j.fail(ruleTruth, fmt.Sprintf("%s finds nothing wrong, but the cluster went back, and a copy of %s is left", what, hidden))
	}
	j.owed, j.setBack = j.owed.minus(j.setBack), nil
}

// checkBroken judges a successful command after which a healthy cluster is no longer healthy.
func (j *judge) checkBroken(screen string, serving []int) {
	if !staysDown.MatchString(flat(screen)) {
		j.fail(ruleNoHarm, fmt.Sprintf("only the members %v serve, and the screen does not say so", serving))
	}
}
