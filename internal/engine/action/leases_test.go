package action

import "testing"

func TestNoLeaseIsReleasedOnceSomethingIsMissing(t *testing.T) {
	adapted, host := Adapt(ReleaseLeases{Hostnames: []string{"cp-1", "cp-2"}}, "cp-1", Remaining{})
	if a, ok := adapted.(ReleaseLeases); !ok || len(a.Hostnames) > 0 || host != "cp-1" {
		t.Errorf("got %+v on %s, want no holders on cp-1", adapted, host)
	}
}
