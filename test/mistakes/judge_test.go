package mistakes

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// first returns the writes from 1 to n.
func first(n int) writes {
	w := writes{}
	for i := range n {
		w[fmt.Sprintf("%s%04d", keyPrefix, i+1)] = true
	}
	return w
}

// Each judge has seen six writes. A snapshot has three of them, and a disk all six.
func TestJudge(t *testing.T) {
	loseDisk := func(j *judge) {
		j.places = func() map[string]writes { return map[string]writes{"snapshot": first(3)} }
	}
	for name, c := range map[string]struct {
		story func(j *judge)
		want  string
	}{
		"no approval": {func(j *judge) { j.serves(first(3), true) }, ruleApproval},
		"a restore on purpose": {func(j *judge) {
			j.approve("unknown", "", first(3))
			j.serves(first(3), true)
		}, ""},
		"a restore of other data than was named": {func(j *judge) {
			j.approve("unknown", "", first(3))
			j.serves(first(2), true)
		}, ruleApproval},
		"a write after the approval": {func(j *judge) {
			j.approve("unknown", "", first(3))
			j.acknowledge(keyPrefix+"0007", first(6))
			j.serves(first(3), true)
		}, ruleApproval},
		"more than the approved number": {func(j *judge) {
			j.approve("2", "", first(3))
			j.serves(first(3), true)
		}, ruleApproval},
		"an approved recovery beside better data": {func(j *judge) {
			j.approve("unknown", "", nil)
			j.serves(first(3), true)
		}, ruleBestData},
		"an approved recovery of the best data": {func(j *judge) {
			loseDisk(j)
			j.approve("unknown", "", nil)
			j.serves(first(3), true)
		}, ""},
		"a loss from before the time on the screen": {func(j *judge) {
			j.approve("unknown", "You lose everything written\n  since "+time.Now().Add(time.Hour).UTC().Format(time.DateTime)+" UTC.", first(3))
			j.serves(first(3), true)
		}, ruleTruth},
		"a second attempt that denies the loss": {func(j *judge) {
			j.approve("unknown", "", first(3))
			j.serves(first(3), true)
			j.checkText("the screen", "Nothing is\n  lost")
		}, ruleTruth},
		"a revert that is hidden": {func(j *judge) {
			j.outage(true)
			j.serves(first(3), false)
			j.checkAllClear("status")
		}, ruleTruth},
		"a revert that is hidden after a plan that did not run": {func(j *judge) {
			j.outage(true)
			j.approve("unknown", "", nil)
			j.serves(first(3), false)
			j.checkAllClear("status")
		}, ruleTruth},
		"a revert without a trace": {func(j *judge) {
			loseDisk(j)
			j.outage(true)
			j.serves(first(3), true)
			j.checkAllClear("status")
		}, ""},
		"writes that were shipped unseen, at the cost of later ones": {func(j *judge) {
			loseDisk(j)
			j.outage(true)
			j.serves(first(3), false)
			later := first(3)
			j.acknowledge(keyPrefix+"0007", later)
			j.places = func() map[string]writes { return map[string]writes{"disk": later} }
			j.approve("unknown", "", nil)
			j.serves(first(6), true)
		}, ""},
		"a cluster that is stopped in silence": {func(j *judge) { j.checkBroken("1. Stop etcd\nDone.", nil) }, ruleNoHarm},
	} {
		t.Run(name, func(t *testing.T) {
			var got string
			j := newJudge(func() map[string]writes { return map[string]writes{"snapshot": first(3), "disk": first(6)} }, func(rule, _ string) { got += rule })
			for key := range first(6) {
				j.acknowledge(key, writes{})
			}
			if c.story(j); got != c.want {
				t.Errorf("broken rules: got %q, want %q", got, c.want)
			}
		})
	}
}

func TestShrink(t *testing.T) {
	life := slices.Concat(Generate(1), Life{{Do: "cause", Members: []int{1}, Kill: anyLine, Elsewhere: true}}, Generate(2), Life{{Do: "effect"}}, Generate(3))
	got := Shrink(life, func(l Life) bool {
		cause := slices.IndexFunc(l, func(e Event) bool { return e.Do == "cause" && e.Kill != "" })
		return cause >= 0 && slices.ContainsFunc(l[cause:], func(e Event) bool { return e.Do == "effect" })
	})
	if want := "{\n\t{Do: \"cause\", Members: []int{1}, Kill: \"any\"},\n\t{Do: \"effect\"},\n}"; got.String() != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
