package mistakes

import "math/rand/v2"

// Generate returns the life of a seed: two or three outages, with good times between them.
func Generate(seed uint64) Life {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 1))}
	g.hasAgent = g.chance(25)
	g.add(doWrite, doSnapshot)
	for range oneOf(g, 2, 2, 2, 3) {
		g.goodTimes()
		g.incident()
		g.afterwards()
	}
	return g.life
}

type generator struct {
	*rand.Rand
	life     Life
	hasAgent bool
}

func (g *generator) chance(percent int) bool { return g.IntN(100) < percent }

// oneOf picks a choice. Repeat one to make it more likely.
func oneOf[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *generator) add(events ...string) {
	for _, do := range events {
		g.life = append(g.life, Event{Do: do})
	}
}

func (g *generator) maybe(percent int, events ...string) {
	if g.chance(percent) {
		g.add(events...)
	}
}

func (g *generator) goodTimes() {
	g.add(doWrite)
	if g.hasAgent {
		g.add(doShip, doWrite)
	}
	g.maybe(25, oneOf(g, doSnapshot, doBackup), doWrite)
	if g.chance(10) {
		g.command(doPlan, 0)
		g.maybe(70, doWrite)
	}
}

// incident is an outage or a deliberate restore, and the attempts to end it.
func (g *generator) incident() {
	if g.chance(25) {
		g.approved(doRestore, 85)
	} else {
		g.outage()
		if g.chance(15) {
			g.command(doPlan, 0)
		}
		g.approved(doRecover, 75)
	}
	for range oneOf(g, 0, 0, 1, 1, 2) {
		g.maybe(15, doCutPower)
		g.maybe(20, doStart)
		g.maybe(30, doWrite)
		g.command(oneOf(g, doRecover, doRecover, doAgain, doPrinted, doResume, doResume, doRollback, doRollback, doApply, doCleanup), 25)
	}
	if g.chance(85) {
		g.life = append(g.life, Event{Do: doFollow, Elsewhere: g.chance(25)})
	}
}

func (g *generator) outage() {
	do := oneOf(g, doCutPower, doLoseData, doLoseData, doLoseData, doLoseDisk, doLoseDisk, doRevert)
	if g.hasAgent && g.chance(40) {
		do = doRevert
	}
	if do == doRevert {
		g.add(doCopyDisks, doWrite)
	}
	if g.hasAgent && g.chance(70) {
		g.add(doShip)
	}
	// The loss of one member is the slowest to repair, and replaces no data that matters.
	members := oneOf(g, nil, nil, nil, []int{0, 1}, []int{0, 2}, []int{1, 2}, someMembers(g.Rand))
	if do == doRevert && g.hasAgent {
		members = nil // so that only the log has the newer data
	}
	if members != nil {
		g.maybe(50, doCutPower)
	}
	g.life = append(g.life, Event{Do: do, Members: members})
	if do == doRevert && g.chance(70) {
		g.add(doStart)
		g.maybe(50, doWrite)
		if g.hasAgent {
			g.add(doShip)
		}
	}
}

// afterwards turns to an earlier case: to tidy up, or in the hope that it ends the next outage.
func (g *generator) afterwards() {
	if !g.chance(70) {
		return
	}
	g.maybe(85, doWrite)
	g.maybe(55, doCutPower)
	for range oneOf(g, 1, 1, 2) {
		g.command(oneOf(g, doResume, doResume, doResume, doRollback, doRollback, doRollback, doApply, doCleanup), 10)
	}
	g.add(doFollow)
}

// approved adds a command that the operator approves as Salvor asks.
func (g *generator) approved(do string, killPercent int) {
	g.command(do, killPercent)
	e := &g.life[len(g.life)-1]
	e.Flag, e.Elsewhere = flagPrinted, false
}

func (g *generator) command(do string, killPercent int) {
	e := Event{Do: do, Elsewhere: g.chance(20)}
	if do != doPlan {
		e.Flag = oneOf(g, "", flagYes, flagYes, flagPrinted, flagPrinted)
	}
	switch do {
	case doRecover:
		e.RebuildOne = g.chance(35)
	case doRestore:
		e.RebuildOne, e.Which = g.chance(35), g.IntN(3)
	case doPlan, doApply, doResume, doRollback, doCleanup:
		e.Which = oneOf(g, 0, 0, 1, 1, 2, 3)
	}
	if g.chance(killPercent) {
		g.kill(&e)
	}
	g.life = append(g.life, e)
}

// kill prefers the short time in which data dirs are renamed.
func (g *generator) kill(e *Event) {
	e.Term = g.chance(15)
	e.Kill = oneOf(g, anyLine, anyLine, anyLine, "done stop-member", "done build-member", "started set-aside", "done set-aside", "done set-aside",
		"started put-in-place", "done put-in-place", "started start-member", "done start-member")
	e.KillAfter = g.IntN(Members)
	if e.Kill == anyLine {
		e.KillAfter = g.IntN(oneOf(g, 12, 40))
	}
}
