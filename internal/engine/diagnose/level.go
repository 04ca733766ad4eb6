package diagnose

func (v view) level(d Diagnosis) Level {
	return Level{Availability: v.availability(d), Data: v.data(d)}
}

func (v view) availability(d Diagnosis) Availability {
	switch {
	case d.Scenario == Healthy:
		return T0
	case v.quorumServing:
		return T1
	case v.quorumMayBeServing(), v.unobservedVoters() >= v.quorum:
		return TUnknown
	case len(v.inState(StateNoQuorum)) > 0:
		return T2
	}
	return T3
}

func (v view) data(d Diagnosis) Data {
	switch {
	case d.Scenario == Rewound, conflictsIn(d.Findings).DataMayDiffer():
		return DUnknown
	case v.quorumServing, len(v.intactVoters()) >= v.quorum:
		return D0
	case d.Scenario == Blocked:
		return DUnknown
	case d.Scenario == Unreachable, v.quorumMayBeServing():
		return DUnknown
	case len(v.usableSurvivors()) > 0, d.choseDBWithoutWAL():
		return D1
	case v.anyOvertaken():
		return D2
	case v.unobservedVoters() > 0, v.hasUnreadMemberData():
		return DUnknown // unread data is not lost data
	}
	if c, ok := d.Chosen(); ok && c.stored() {
		return D2
	}
	if v.vaultHides() || v.mayHaveUnreadSnapshots() {
		return DUnknown // unreachable backups are not lost
	}
	return D3
}
